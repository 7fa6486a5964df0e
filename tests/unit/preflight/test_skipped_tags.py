"""The validation of --skip-tags."""

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.tags import ZOOKEEPER_TAGS, skipped_tag_problems


@pytest.mark.parametrize("tag", ZOOKEEPER_TAGS)
def test_skipping_one_zookeeper_tag_is_rejected(tag):
    problem = one(list(skipped_tag_problems(inventory(), inventory().host_names, ["all"], [tag, "other"])))
    assert (problem.variable, problem.value, problem.warning) == ("--skip-tags", tag, False)


@pytest.mark.parametrize(
    ("selected", "skipped"),
    [("all", ZOOKEEPER_TAGS), ("all", ZOOKEEPER_TAGS[1:]), ("all", ["notest"]), ("spark_configure", ["zookeeper_run"])],
)
def test_a_run_that_lacks_no_required_task_is_accepted(selected, skipped):
    assert not list(skipped_tag_problems(inventory(), inventory().host_names, [selected], skipped))


def test_a_cluster_without_its_own_ensemble_may_skip_any_zookeeper_tag():
    assert not list(skipped_tag_problems(inventory({"spark_masters": ["a"]}), ["a"], ["all"], ["zookeeper_run"]))


def test_a_run_that_is_limited_to_other_hosts_may_skip_any_zookeeper_tag():
    cluster = inventory({"zookeeper": ["a"], "spark_masters": ["a"], "spark_workers": ["w"]})
    assert not list(skipped_tag_problems(cluster, ["w"], ["all"], ["zookeeper_run"]))
