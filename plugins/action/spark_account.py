"""Create Spark's user and group, and install the packages that Spark's commands need."""

from dataclasses import replace

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access import account_ids
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction, StepFailedError
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access import secure_accounts, web_logins
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_security
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import host_state
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import host_facts, preflight_verdict_result

#: sparkd's worker queries systemd as an unprivileged user, which requires dbus.
PACKAGES = ("sudo", "procps", "dbus")


class ActionModule(HostAction):
    """See the documentation of the spark_account module."""

    def run_steps(self) -> None:
        """Query the host once, and run the group and user modules only if something differs."""
        user, group = str(self.variables["spark_user"]), str(self.variables["spark_group"])
        account = host_state.Account(user, group, "Apache Spark", str(self.variables["spark_user_home"]), "/bin/bash")
        secure = spark_security.is_secure(self.variables)
        if secure:
            self._validate_secure_settings()
        self.install_packages(PACKAGES)
        _, output = self.run_read_only_command(host_state.account_lookup_command(user, group))
        steps = host_state.plan_account_steps(output, account, is_ours=None)
        if "group" in steps:
            if secure:
                self._create_submit_group_if_gid_free()
            account = replace(account, gid=self._choose_account_id(account_ids.SPARK_GID))
        if "create" in steps:
            account = replace(account, uid=self._choose_account_id(account_ids.SPARK_UID))
        if "create" in self.ensure_account(account, output) and not self._task.check_mode:
            # Set the password hash to "*", which disables password logins but still allows ssh keys. Run usermod directly: given "*" as
            # a password, the user module of ansible-core 2.22 would mask every "*" in all later output.
            self.run_module("ansible.builtin.command", {"argv": ["usermod", "--password", "*", user]})
        if secure:
            self._ensure_secure_accounts()

    def _create_submit_group_if_gid_free(self) -> None:
        """Create the submit group if the cluster's id for it is free, before the host can allocate that id to another new group."""
        wanted = self._desired_secure_accounts()
        _, output = self.run_read_only_command(secure_accounts.accounts_lookup_command(wanted))
        if secure_accounts.plan_account_steps(output, wanted).submit_group:
            gid = self._choose_account_id(account_ids.SUBMIT_GID)
            if gid:
                self.create_group(wanted.submit_group, gid)

    def _choose_account_id(self, account: account_ids.AccountId) -> int:
        """Return the cluster's id for an account that this host lacks, or 0 if the host must allocate an id."""
        # A user's own playbook may run this role without preflight.
        verdict = preflight_verdict_result(self.task_vars)
        number = int(verdict["account_ids"][account.variable] if verdict else self.variables[account.variable] or account.default)
        if not number:
            return 0
        _, output = self.run_read_only_command(account_ids.id_owner_lookup_command(account, number))
        holder = account_ids.parse_id_owner(output, number)
        if not holder:
            return number
        Display().warning(
            f"The {account.kind} {self.variables[account.name_variable]} gets another id on {self.variables['inventory_hostname']}, "
            f"because {holder} has the cluster's id {number} there. If the hosts share a directory, {account_ids.REPAIR}"
        )
        return 0

    def _validate_secure_settings(self) -> None:
        """Raise ValueError for invalid port ranges or logins. The task that hashes the passwords hides its errors with no_log."""
        variables, cores = self.variables, 0
        if variables["cluster_is_worker"]:
            facts = host_facts(self.task_vars)
            cores = variables["spark_worker_cores"] or (facts["cores"] if facts else 0)
        if problems := spark_security.port_problems(variables, cores):
            raise ValueError(" ".join(problems))
        if variables["cluster_is_master"]:
            users = variables["spark_web_users"] or {"admin": {"password": variables["spark_admin_password"] or "generated"}}
            web_logins.parse_logins(users, spark_security.has_separate_users(variables))

    def _desired_secure_accounts(self) -> secure_accounts.Accounts:
        variables = self.variables
        return secure_accounts.Accounts(
            submit_group=str(variables["spark_submit_group"]),
            spark_user=str(variables["spark_user"]),
            submit_users=[str(name) for name in variables["spark_submit_users"]],
            master=str(variables["spark_master_user"]) if variables["cluster_is_master"] else "",
            master_id=variables["spark_master_uid"],
        )

    def _ensure_secure_accounts(self) -> None:
        """Create the masters' user and the submit group, and update the group's members."""
        variables = self.variables
        wanted = self._desired_secure_accounts()
        _, output = self.run_read_only_command(secure_accounts.accounts_lookup_command(wanted))
        steps = secure_accounts.plan_account_steps(output, wanted)
        if steps.master_group:
            self.create_group(wanted.master, wanted.master_id)
        if steps.master_user:
            attributes = {"comment": "Apache Spark master", "home": variables["cluster_master_state_dir"], "shell": "/usr/sbin/nologin"}
            identity = {"name": wanted.master, "uid": wanted.master_id, "group": wanted.master}
            self.run_module("ansible.builtin.user", {**identity, **attributes, "system": True, "create_home": False})
        if steps.submit_group:
            self.create_group(wanted.submit_group, self._choose_account_id(account_ids.SUBMIT_GID))
        unlisted = secure_accounts.find_unlisted_members(output, wanted, str(variables["spark_master_user"]))
        # In this order, an interrupted run leaves no member out of the record.
        kept = ""
        for name in unlisted.deleted:
            try:
                self._change_group_membership("--delete", name, wanted.submit_group)
            except StepFailedError:
                kept += f"listed:{name}\n"
                Display().warning(f"gpasswd cannot remove {name} from {wanted.submit_group}. Remove the member in your directory service.")
        if unlisted.record is not None:
            self.ensure_host_files([{"path": secure_accounts.RECORD, "content": unlisted.record + kept}])
        for name in steps.members:
            self._change_group_membership("--add", name, wanted.submit_group)
        if unlisted.other:
            Display().warning(
                f"spark_submit_users does not list these members of {wanted.submit_group}: {', '.join(unlisted.other)}. "
                f"List them, or remove their access on the hosts with: gpasswd --delete USER {wanted.submit_group}"
            )
        for name in steps.unknown:
            Display().warning(
                f"spark_submit_users: {name} has no account on some hosts, and joins {wanted.submit_group} only on the others."
            )

    def _change_group_membership(self, option: str, name: str, group: str) -> None:
        if not self._task.check_mode:
            self.run_module("ansible.builtin.command", {"argv": ["gpasswd", option, name, group]})
        self.result["changed"] = True
