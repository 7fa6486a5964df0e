---
- name: Probe the ports
  become: true
  ignore_unreachable: true
  block:
    - name: Start temporary listeners
      network_test: {step: listen}
      register: __network_listen

    - name: Connect to the other hosts
      network_test: {step: connect}
      register: __network_connect

  always:
    - name: Stop the temporary listeners
      network_test: {step: stop}
      register: __network_stop

- name: Evaluate the network test
  network_test: {step: evaluate}
  register: __network_evaluated
  run_once: true

- name: Record that the network test has passed
  network_test: {step: record}
  become: true
  ignore_unreachable: true
  # Without the record, for example on a full disk, the next run only repeats the test.
  failed_when: false
