"""Run the tools_bundle module with the offline bundle, if one is configured."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.download_action import DownloadAction


class ActionModule(DownloadAction):
    """See the documentation of the tools_bundle module."""
