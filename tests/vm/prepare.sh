#!/bin/sh
# prepare.sh FORM: configures the guest of scripts/vm-test, which runs this file in a chroot.
set -eu

cd /home/tester/spark-ha
export LANG=C.UTF-8
while IFS= read -r assignment; do export "${assignment?}"; done </etc/environment
tests/vm/initrd.sh
update-ca-certificates >/dev/null
echo guest >/etc/hostname
echo '127.0.0.1 localhost guest' >/etc/hosts
echo "LANG=$LANG" >/etc/default/locale

# Emulation would take half an hour for these steps, and their results do not depend on the kernel.
scripts/bootstrap
.venv/bin/ansible-playbook playbooks/lab/up.yml --tags lab_install -e '{"_lab_needs_runc": false}'
# Podman must detect the features of the guest's kernel.
rm -rf /var/lib/containers/storage/libpod /var/lib/containers/storage/db.sql

useradd --shell /bin/bash --groups sudo tester
chown -R tester: /home/tester
chmod 700 /home/tester

# This is the address of QEMU's DNS forwarder.
echo 'nameserver 10.0.2.3' >/etc/resolv.conf
printf '[Match]\nName=en*\n[Network]\nDHCP=ipv4\n' >/etc/systemd/network/dhcp.network
cat >/etc/systemd/system/vm-test.service <<END
[Unit]
Wants=network-online.target
After=network-online.target systemd-user-sessions.service
SuccessAction=reboot-immediate
FailureAction=reboot-immediate
[Service]
ExecStart=/usr/bin/python3 -u $PWD/tests/vm/guest.py $1
StandardOutput=tty
[Install]
WantedBy=multi-user.target
END
systemctl --quiet enable systemd-networkd.service vm-test.service
systemctl --quiet mask serial-getty@ttyS0.service apt-daily.timer apt-daily-upgrade.timer
