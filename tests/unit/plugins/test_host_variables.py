"""HostVariables behaves as a Mapping."""

from unittest.mock import Mock

import pytest
from ansible.errors import AnsibleActionFail, AnsibleError

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostVariables


def test_only_indexing_fails_for_an_undefined_variable() -> None:
    variables = HostVariables(None, {"cluster_option": {}})
    assert "spark_new" not in variables
    assert variables.get("spark_new") is None
    assert variables.get("spark_new", 1) == 1
    with pytest.raises(AnsibleActionFail, match="spark_new is undefined"):
        variables["spark_new"]


def test_get_returns_the_value_with_its_declared_type() -> None:
    templar = Mock(template=lambda value: value)
    variables = HostVariables(templar, {"cluster_secure": "false", "cluster_option": {"cluster_secure": False}})
    assert variables.get("cluster_secure", True) is False


def test_a_variable_with_an_invalid_template_is_defined_and_gets_no_default() -> None:
    templar = Mock(template=Mock(side_effect=AnsibleError("invalid template")))
    variables = HostVariables(templar, {"spark_home": "{{", "cluster_option": {}})
    assert "spark_home" in variables
    with pytest.raises(AnsibleError, match="invalid template"):
        variables.get("spark_home", "/opt/spark")
