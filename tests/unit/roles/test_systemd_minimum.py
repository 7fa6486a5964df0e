"""The commands and units work with the oldest supported systemd. The lists are from the manual and the source of systemd 239."""

import re
from collections.abc import Iterator

from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.system import MIN_SYSTEMD

OPTIONS = {
    "systemctl": """after all before dry-run fail failed firmware-setup force full global ignore-inhibitors job-mode kill-who lines message
        no-ask-password no-block no-legend no-pager no-reload no-wall now output plain preset-mode property quiet recursive reverse root
        runtime show-types signal state type value version wait""",
    "journalctl": """after-cursor all boot case-sensitive catalog cursor directory disk-usage dmesg field fields file flush follow full grep
        header identifier lines list-boots merge no-full no-hostname no-pager no-tail output output-fields pager-end priority quiet reverse
        root rotate show-cursor since sync system unit until user user-unit utc vacuum-files vacuum-size vacuum-time verify""",
    "systemd-run": """collect description gid nice no-ask-password no-block on-active on-boot on-calendar on-startup on-unit-active
        on-unit-inactive path-property pipe property pty quiet remain-after-exit scope send-sighup service-type setenv slice socket-property
        timer-property uid unit wait""",
}
#: The options that later versions added. Commands are also assembled from variables, so these are searched for everywhere.
LATER_OPTIONS = """kill-whom kill-value kill-subgroup working-directory same-dir slice-inherit expand-environment ignore-failure
    on-clock-change on-timezone-change check-inhibitors show-transaction with-dependencies cursor-file exclude-identifier truncate-newline
    list-invocations"""
DIRECTIVES = """After Before CapabilityBoundingSet Description Documentation DynamicUser Environment EnvironmentFile ExecStart
    ExecStartPost ExecStartPre ExecStop ExecStopPost Group KillMode KillSignal LimitNOFILE LockPersonality MemoryDenyWriteExecute
    MemoryMax NoNewPrivileges NotifyAccess OOMScoreAdjust PartOf PrivateDevices PrivateTmp ProtectControlGroups ProtectHome
    ProtectKernelModules ProtectKernelTunables ProtectSystem ReadWritePaths RequiresMountsFor Restart RestartSec RestrictAddressFamilies
    RestrictNamespaces RestrictRealtime RuntimeDirectory RuntimeDirectoryMode RuntimeDirectoryPreserve StartLimitIntervalSec
    SuccessExitStatus SyslogIdentifier SystemCallArchitectures SystemCallFilter TasksMax TimeoutStartSec TimeoutStopSec Type UMask User
    WantedBy Wants WatchdogSec WorkingDirectory
    CollectMode CPUWeight DefaultDependencies Delegate IOWeight MemoryLow MemorySwapMax Slice StandardInput StandardOutput
    TemporaryFileSystem"""
#: systemd 239 ignores these directives, and the service still works. Its behavior after an OOM kill equals OOMPolicy=continue.
HARMLESS = "LogRateLimitIntervalSec OOMPolicy ProtectClock ProtectHostname ProtectKernelLogs ProtectProc RestrictSUIDSGID"


def product_lines() -> Iterator[str]:
    for directory in ("daemons", "playbooks", "plugins", "roles", "templates"):
        for path in (ROOT / directory).rglob("*"):
            if path.suffix in (".py", ".yml", ".j2", ".sh"):
                yield from path.read_text().splitlines()


def unknown_options(line: str) -> set[str]:
    unknown = set(re.findall(r"--([a-z][a-z-]+)", line)) & set(LATER_OPTIONS.split())
    for program, arguments in re.findall(r"(systemctl|journalctl|systemd-run)\b((?:(?!systemctl|journalctl|sparkd)[^;|&`])*)", line):
        unknown |= set(re.findall(r"--([a-z][a-z-]+)", arguments)) - set(OPTIONS[program].split())
    return unknown


def test_commands_use_only_the_options_of_the_oldest_systemd() -> None:
    assert MIN_SYSTEMD == "239"
    assert unknown_options('["systemctl", "show", "--timestamp=utc"], --working-directory=/') == {"timestamp", "working-directory"}
    assert [line for line in product_lines() if unknown_options(line)] == []


def test_units_need_only_the_directives_of_the_oldest_systemd() -> None:
    used = {name for path in (ROOT / "templates").rglob("*.service.j2") for name in re.findall(r"(?m)^([A-Z]\w+)=", path.read_text())}
    assert "ExecStart" in used
    assert used - {*DIRECTIVES.split(), *HARMLESS.split()} == set()
