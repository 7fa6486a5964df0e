"""Run the sparkd_tree module with the offline bundle, if one is configured."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.download_action import DownloadAction


class ActionModule(DownloadAction):
    """See the documentation of the sparkd_tree module."""
