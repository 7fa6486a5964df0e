"""Hosts share the result of a template only if all its inputs are the same."""

from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.template_cache import TemplateCache


def evaluations(shared: dict[str, Any]) -> int:
    """Return how often the variable ``x`` is evaluated for four hosts, of which one has its own ``size`` and one is a master."""
    cache: TemplateCache[None] = TemplateCache()
    calls: list[str] = []
    for number in range(4):
        own = {"inventory_hostname": f"h{number}", "group_names": ["spark_masters" if number == 1 else "spark_workers"]}
        cache.get_or_evaluate("x", {**shared, **own, **({"size": "8g"} if number == 3 else {})}, calls.append)
    return len(calls)


@pytest.mark.parametrize(
    ("shared", "count"),
    [
        ({"x": "size"}, 1),
        ({"x": "{{ y }}", "y": "1g"}, 1),
        ({"x": "{{ size }}", "size": "1g"}, 2),
        ({"x": "{{ size | default('1g') }}"}, 2),
        ({"x": {"a": ["{{ y }}"]}, "y": "{% if size %}1{% endif %}", "size": "1g"}, 2),
        ({"x": "{{ cluster_option.size }}", "size": "1g"}, 2),
        ({"x": "{{ cluster_option.y }}", "y": 1, "cluster_option": {"size": "{{ size }}"}}, 1),
        ({"x": "{{ cluster_option['size'] }}", "cluster_option": {"size": "{{ size }}"}}, 2),
        ({"x": "{{ 'spark_masters' in group_names }}"}, 2),
        ({"x": "{{ hostvars[inventory_hostname].y }}", "hostvars": {}}, 4),
        ({"x": "{{ hostvars['h0'].y }}", "hostvars": {}}, 1),
        ({"x": "{{ lookup('vars', 'si' ~ 'ze') }}"}, 4),
        ({"x": "{{ lookup('ansible.builtin.template', 'a.j2') }}"}, 4),
        ({"x": "{{ lookup('ansible.builtin.env', 'HOME') }}"}, 1),
        ({"x": "{{ y }}", "y": "{{ x }}"}, 1),
    ],
)
def test_a_variable_is_evaluated_once_per_distinct_input(shared: dict[str, Any], count: int) -> None:
    assert evaluations(shared) == count
