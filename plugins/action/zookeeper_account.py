"""Create ZooKeeper's user and group."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import host_state


class ActionModule(HostAction):
    """See the documentation of the zookeeper_account module."""

    def run_steps(self) -> None:
        """Query the host once, and run the group and user modules only if something differs."""
        user = str(self.variables["zookeeper_user"])
        account = host_state.Account(user, user, "", str(self.variables["zookeeper_data_dir"]), "/usr/sbin/nologin")
        # The systemd unit sets Group=, so an existing user does not need to be added to the group.
        self.ensure_account(
            account, self.run_read_only_command(host_state.account_lookup_command(user, user))[1], create_home=False, join=False
        )
