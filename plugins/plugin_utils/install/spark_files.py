"""Compute the directories, files and links that the spark role manages, as entries for the host_files module."""

import hashlib
import json
import posixpath
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from ...module_utils import host_script, mounts, system_directories, untrusted_files
from ...module_utils.install import prepare_disks, quoting, spark_extras, unit_paths
from ...module_utils.install.settings import connectors, job_defaults, spark_secrets
from ...module_utils.install.settings.computed_sizes import computed_sizes
from ...module_utils.install.settings.java_text import format_java_options, format_property_argument_file, to_xmx_size
from ...module_utils.install.settings.secret_keys import Secret, is_secret
from ...module_utils.install.spark_extras import MANIFEST, PUBLIC_DIR, ConfFile, HostState
from ...module_utils.ownership.claims import SPARK_UNITS
from ...module_utils.sparkd.config.portability import select_portable_defaults
from ...module_utils.sparkd.config.precedence import PORTABLE_FILE
from ...module_utils.sparkd.core.ownership import PLAYBOOK_USER, SHARED_USER
from ...module_utils.sparkd.shared import class_archive, writes_jar
from ...module_utils.sparkd.shared.connectors import INSTALLED, add_connector_properties
from ...module_utils.system_directories import DISKS, SHARED
from ...module_utils.table_catalog import settings as catalog_settings
from .access.web_logins import generated_account_name
from .settings import daemon_defaults, spark_config, spark_security
from .settings.spark_config import JAVA_OPTS, JAVA_OPTS_FILE, Variables
from .settings.spark_security import has_separate_users, is_secure

type Entry = dict[str, Any]
#: Renders a file of templates/. The template receives the keyword arguments as `computed`.
type Render = Callable[..., str]

SERVICES = ("all", "master", "worker", "slave", "workers", "slaves", "shuffle-service", "history-server")
#: The variables with paths that accounts outside the submit group must be able to reach.
PUBLIC_PATHS = (
    *("spark_state_dir", "spark_user_home", "spark_conf_dir", "spark_install_root", "spark_tmp_dir", "sparkd_install_root", "java_home"),
    *("zookeeper_data_dir", "zookeeper_data_log_dir", "zookeeper_conf_dir", "zookeeper_install_root"),
)
#: A reboot may empty these directories.
VOLATILE = (*unit_paths.TEMPORARY, "/run", "/var/run", "/dev/shm")  # noqa: S108 - No file is created there.


def build_file_entries(
    variables: Variables,
    render: Render,
    event_logs_reachable: bool,
    state: HostState | None = None,
    conf_files: Sequence[ConfFile] = (),
    lock: connectors.Lock | None = None,
) -> list[Entry]:
    """Return all entries in the order of creation. Raises ValueError for an unsafe configuration."""
    version_dir, state = variables["_spark_version_dir"], state or HostState()
    if is_secure(variables) and variables["cluster_is_master"]:
        _reject_job_writable_paths(variables)
    daemon_files = [entry for entry in _spark_env_entries(variables, render) if entry["path"] not in variables["_spark_deferred"]]
    profile = render("profile.sh.j2", exported=spark_config.login_environment(variables), accounts=_built_in_job_accounts(variables))
    entries = [
        *(entry for entry in _directory_entries(variables) if not _probed_file_system(variables, entry["path"]).get("unmounted")),
        *_disk_setup_script_entries(variables),
        *_class_archive_entries(variables, render, state),
        *daemon_files,
        *_configuration_entries(variables, render, event_logs_reachable, state, conf_files),
        *({"path": path, "content": content} for path, content in daemon_defaults.settings_digest_files(variables).items()),
        *_logging_and_workers_entries(variables, render),
        _file_or_removal_entry(f"{variables['spark_conf_dir']}/{connectors.LOCK}", connectors.format_lock(lock) if lock else ""),
        _auto_size_file_entry(variables),
        _defaults_version_file_entry(variables),
        _operator_token_entry(variables),
        _symlink_entry(f"{version_dir}/conf", variables["spark_conf_dir"]),
        *_wrapper_script_entries(version_dir, render, to_xmx_size(variables["spark_daemon_memory"])),
        # The SPARK_HOME symlink comes after the entries above, so that it never points to a partly configured version.
        _symlink_entry(variables["spark_home"], posixpath.relpath(version_dir, posixpath.dirname(variables["spark_home"]))),
        {"path": "/etc/profile.d/spark-ha.sh", "content": profile},
        {"path": "/etc/sudoers.d/spark-ha", "content": render("sudoers.j2"), "mode": "0440", "validate": "/usr/sbin/visudo -cf %s"},
        *({"path": path, "state": "directory", "keep": True} for path in ("/etc/needrestart", "/etc/needrestart/conf.d")),
        {"path": "/etc/needrestart/conf.d/spark-ha.conf", "content": render("needrestart.conf.j2", units=SPARK_UNITS)},
    ]
    return (
        [*(entry | _separate_user_permissions(variables, entry) for entry in entries), *_private_home_entries(variables)]
        if has_separate_users(variables)
        else entries
    )


def _built_in_job_accounts(variables: Variables) -> list[str]:
    """Return the accounts whose private files root and the members of the submit group use. It is empty without separate users."""
    return [generated_account_name(PLAYBOOK_USER), generated_account_name(SHARED_USER)] if has_separate_users(variables) else []


def _separate_user_permissions(variables: Variables, entry: Entry) -> Entry:
    """Return who may read an entry on a cluster with separate users, if that differs from other secure clusters."""
    if "secret_content" not in entry:
        return {}
    if entry["path"] == variables["cluster_sparkd_token_file"]:
        return {"group": "root", "mode": "0600"}
    if entry["path"].endswith("/daemon-secrets.opts"):
        return {"group": variables["spark_group"], "readers": [variables["spark_master_user"]] if variables["cluster_is_master"] else []}
    return {"readers": [variables["spark_jobs_group"]]}


def _private_home_entries(variables: Variables) -> list[Entry]:
    """Return the entry that closes spark_user's home, unless jobs need a path inside it. The directory .ssh is always private."""
    home = unit_paths.normalize_path(variables["spark_user_home"])
    needed = [*(variables[name] for name in (*PUBLIC_PATHS, "spark_work_dir") if name != "spark_user_home"), *variables["spark_local_dir"]]
    if Path(home) in SHARED or any(unit_paths.is_within_directories(unit_paths.normalize_path(path), [home]) for path in needed):
        return []
    return [{"path": home, "state": "directory", "owner": variables["spark_user"], "group": variables["spark_group"], "mode": "0700"}]


def unreadable_secrets_warning(variables: Variables, entries: Sequence[Entry]) -> str:
    """Return a warning that lists the secret configuration files, which users outside the Spark group cannot read.

    Returns an empty string if applications need no such file, and in a secure cluster, where the restriction is intended.
    """
    hidden = [entry["path"] for entry in entries if "secret_content" in entry and not entry["path"].endswith("/daemon-secrets.opts")]
    if not hidden or is_secure(variables):
        return ""
    group = variables["spark_group"]
    return (
        f"Only root and the group {group} can read the secrets in {', '.join(hidden)}. Other users can run applications, "
        f"but without these secrets. To give a user access, run on the hosts: usermod -aG {group} USER"
    )


def _reject_job_writable_paths(variables: Variables) -> None:
    """Raise ValueError if a master's programs, configuration or state lie in a directory that submitted code can change."""
    owned = ["spark_state_dir", "spark_log_dir", "spark_work_dir", "spark_user_home"]
    directories = [*((name, variables[name]) for name in owned), *(("spark_local_dir", path) for path in variables["spark_local_dir"])]
    trusted = ["spark_conf_dir", "spark_install_root", "spark_home", "sparkd_install_root", "sparkd_home", "sparkd_python"]
    for name in [*trusted, *(["spark_recovery_directory"] if variables["spark_recovery_mode"] == "FILESYSTEM" else [])]:
        for owner, directory in directories:
            if directory and unit_paths.is_within_directories(
                unit_paths.normalize_path(variables[name]), [unit_paths.normalize_path(directory)]
            ):
                raise ValueError(
                    f"{name} ({variables[name]}) is inside {owner} ({directory}), so submitted code could replace files that the masters "
                    f"of a secure cluster trust. Set {name} to a path outside that directory."
                )


def _secrets_group(variables: Variables) -> str:
    """Return the group that may read the secrets in spark_conf_dir."""
    return str(variables["spark_submit_group" if is_secure(variables) else "spark_group"])


def _auto_size_file_entry(variables: Variables) -> Entry:
    """Return the file from which a run that does not reach all hosts computes the same default sizes."""
    is_kept = variables.get("spark_auto_size") and variables["cluster_is_master"]
    return _file_or_removal_entry(
        f"{variables['spark_conf_dir']}/{unit_paths.CAPACITY_RECORD}", computed_sizes(variables)["record"] if is_kept else ""
    )


def _defaults_version_file_entry(variables: Variables) -> Entry:
    """Return the file that shows preflight that the cluster has the current defaults."""
    content = unit_paths.CURRENT_DEFAULTS if variables["cluster_is_master"] else ""
    return _file_or_removal_entry(f"{variables['spark_conf_dir']}/{unit_paths.DEFAULTS_RECORD}", content)


def _operator_token_entry(variables: Variables) -> Entry:
    if not is_secure(variables):
        return _removal_entry(f"{variables['spark_conf_dir']}/operator.token")
    token = variables["__sparkd_secrets"]["operator_token"]
    return _file_entry(variables["cluster_sparkd_token_file"], f"{token}\n", _secrets_group(variables), secret=True)


def _symlink_entry(path: str, target: str, keep: bool = False) -> Entry:
    return {"path": path, "state": "link", "target": target, "keep": keep}


def _file_entry(path: str, content: str, group: str, secret: bool = False) -> Entry:
    """Return a file entry. A secret file is hidden from other users and from diffs."""
    if secret:
        return {"path": path, "secret_content": str(content), "group": group, "mode": "0640"}
    return {"path": path, "content": str(content), "group": group, "mode": "0644"}


def _removal_entry(path: str) -> Entry:
    return {"path": path, "state": "absent"}


def _file_or_removal_entry(path: str, content: str) -> Entry:
    return {"path": path, "content": content} if content else _removal_entry(path)


def _must_stay_world_accessible(variables: Variables, directory: str) -> bool:
    """Return whether accounts outside the submit group need a directory, because it is a system directory or holds other files."""
    needed = [unit_paths.normalize_path(variables[name]) for name in PUBLIC_PATHS]
    return Path(unit_paths.normalize_path(directory)) in SHARED or any(
        unit_paths.is_within_directories(path, [unit_paths.normalize_path(directory)]) for path in needed
    )


def _private_directory_modes(variables: Variables) -> dict[str, str]:
    """Return the mode of each directory with job output that only the submit group of a secure cluster may enter."""
    if not is_secure(variables):
        return {}
    # Submitters may write to the scratch directories. Their client-mode drivers would otherwise create readable directories in /tmp.
    modes = {variables["spark_log_dir"]: "0750", variables["spark_work_dir"]: "0750"} | dict.fromkeys(variables["spark_local_dir"], "1770")
    if has_separate_users(variables):  # Each job's account only passes through these directories, to those with its ACL.
        modes |= dict.fromkeys([variables["spark_work_dir"], *variables["spark_local_dir"]], "0711")
    return {path: mode for path, mode in modes.items() if path and not _must_stay_world_accessible(variables, path)}


def exposed_job_files_warning(variables: Variables) -> str:
    """Return a warning about the directories of a secure cluster in which other accounts can read job output, or an empty string."""
    if not is_secure(variables):
        return ""
    # Other scratch directories are never readable by all users.
    scratch = [path for path in variables["spark_local_dir"] if Path(unit_paths.normalize_path(path)) in SHARED - DISKS]
    given = [("spark_work_dir", variables["spark_work_dir"]), *(("spark_local_dir", path) for path in scratch)]
    return " ".join(
        f"Every local account can read job files in {name} ({path}), because other software also uses this directory. "
        f"Set {name} to a directory of its own."
        for name, path in given
        if _must_stay_world_accessible(variables, path)
    )


def _recovery_directory_entry(variables: Variables, owner: str, group: str) -> Entry:
    return {"path": variables["spark_recovery_directory"], "owner": owner, "group": group, "mode": "0750", "shared": True}


def _directory_entries(variables: Variables) -> list[Entry]:
    def spark_owned_entries(paths: Iterable[str], mode: str) -> list[Entry]:
        return [{"path": path, "owner": variables["spark_user"], "group": variables["spark_group"], "mode": mode} for path in paths]

    secure = is_secure(variables)
    entries = [
        {"path": variables["spark_install_root"]},
        {"path": variables["spark_conf_dir"]},
        *spark_owned_entries([variables["spark_log_dir"], variables["spark_state_dir"], variables["spark_work_dir"]], "0755"),
        *([] if secure else [_recovery_directory_entry(variables, variables["spark_user"], variables["spark_group"])]),
        *spark_owned_entries(variables["spark_local_dir"], "0750"),
        # Every user who runs an application writes to these two directories.
        {"path": variables["spark_tmp_dir"], "mode": "1777"},
        {"path": spark_config.local_event_log_path(variables), "mode": "1777", "keep": True},
        *spark_owned_entries(
            [f"{variables['spark_state_dir']}/sparkd"] if spark_config.uses_sparkd(variables) and not secure else [], "0750"
        ),
    ]
    if secure and variables["cluster_is_master"]:
        state_dir, user = variables["cluster_master_state_dir"], variables["spark_master_user"]
        entries += [{"path": path, "owner": user, "group": user, "mode": "0750"} for path in (state_dir, f"{state_dir}/sparkd")]
        if variables["spark_recovery_mode"] == "FILESYSTEM":
            entries.append(_recovery_directory_entry(variables, user, user))
    private: dict[str, Entry] = {
        path: {"group": variables["spark_submit_group"], "mode": mode} for path, mode in _private_directory_modes(variables).items()
    }
    if has_separate_users(variables):  # The worker opens an existing work directory, after it has closed the older jobs' files.
        private.setdefault(variables["spark_work_dir"], {})["keep"] = True
    return [entry | {"state": "directory"} | private.get(entry["path"], {}) for entry in entries if entry["path"]]


def _probed_file_system(variables: Variables, path: str) -> dict[str, Any]:
    """Return the file system that preflight found for a path, or an empty mapping."""
    return dict(variables["cluster_probed_paths"].get(unit_paths.normalize_path(path), {}))


def _disk_setup_script_entries(variables: Variables) -> list[Entry]:
    """Return the script that recreates a worker's directories at each start, and the list of these directories."""
    if not variables["cluster_is_worker"]:
        return [_removal_entry(unit_paths.DISK_SCRIPT), _removal_entry(mounts.DISK_RECORD)]
    scratch, private = variables["spark_local_dir"], _private_directory_modes(variables)
    paths = [*scratch, *(variables[name] for name in ("spark_work_dir", "spark_log_dir", "spark_tmp_dir"))]
    directories = [
        {key: entry.get(key, "root") for key in ("path", "owner", "group", "mode")}
        | {"scratch": entry["path"] in scratch and not entry.get("keep"), "private": entry["path"] in private}
        for entry in _directory_entries(variables)
        if entry["path"] in paths and "mode" in entry
    ]
    probed = [_probed_file_system(variables, path) for path in paths]
    manual = {each["unmounted"] or each["mount"] for each in probed if each.get("expected_by") in ("", mounts.DISK_RECORD)} - {"/"}
    return [
        {"path": mounts.DISK_RECORD, "content": json.dumps({"mounts": sorted(manual), "directories": directories}, indent=1) + "\n"},
        {"path": unit_paths.DISK_SCRIPT, "content": host_script.build_script(prepare_disks, [mounts, system_directories, untrusted_files])},
    ]


def _class_archive_hook_path(variables: Variables) -> str:
    """Return the path of class_archive.sh, which expects the link python3 in its own directory."""
    return f"{posixpath.dirname(variables['cluster_python'])}/class_archive.sh"


def _class_archive_entries(variables: Variables, render: Render, state: HostState) -> list[Entry]:
    """Return the scripts that add the class data archive to spark-submit's JVM, or remove the scripts and the archives."""
    hook = _class_archive_hook_path(variables)
    script = f"{hook.removesuffix('.sh')}.py"
    if not variables["spark_class_archive"]:
        archives = [f"{home}/{class_archive.DIRECTORY}" for home in spark_extras.spark_version_dirs(variables).values()]
        return [_removal_entry(path) for path in dict.fromkeys((hook, script, *archives, *state.archives))]
    source = Path(class_archive.__file__).read_text(encoding="utf-8")
    return [{"path": script, "content": source}, {"path": hook, "content": render("class_archive.sh")}]


def _spark_env_entries(variables: Variables, render: Render) -> list[Entry]:
    """Return spark-env.sh, which every user can read, and the two files that hold its secret variables and Java options."""
    conf_dir, group = variables["spark_conf_dir"], _secrets_group(variables)
    properties, lines = spark_config.daemon_properties(variables), spark_config.environment_lines(variables)
    secret = {key: value for key, value in properties.items() if is_secret(key, value)}
    options_path, options_text = f"{conf_dir}/daemon-secrets.opts", format_property_argument_file(secret)
    sections: dict[str, list[str]] = {}
    secret_lines: list[str] = []
    for comment, values in spark_config.spark_env_sections(variables).items():
        for name, value in values.items():
            target = secret_lines if is_secret(name, value) else sections.setdefault(comment, [])
            target.append(spark_config.format_shell_default(name, value))
    # The user's shell lines may depend on each other. If any line contains a secret, all lines go into spark-env-secrets.sh.
    has_secret_line = any(is_secret("", line) for line in lines)
    script_path = f"{conf_dir}/spark-env-secrets.sh"
    script_text = "".join(f"{line}\n" for line in (*secret_lines, *(lines if has_secret_line else ())))
    script = render(
        "spark-env.sh.j2",
        sections=sections,
        lines=[] if has_secret_line else lines,
        lines_without_secrets=spark_secrets.redact_shell_lines(lines) if has_secret_line else [],
        secret_script=script_path if script_text else "",
        secret_script_digest=spark_secrets.secret_fingerprint(script_text, variables["cluster_name"]) if script_text else "",
        follows_virtual_environment=spark_config.uses_active_virtualenv(variables),
        python_launcher=spark_config.python_launcher_path(variables),
        archive_hook=_class_archive_hook_path(variables) if variables["spark_class_archive"] else "",
        python_site=f"{variables['sparkd_home']}/{job_defaults.PYTHON_SITE}" if spark_config.uses_sparkd(variables) else "",
        writes_jar=f"{variables['sparkd_home']}/lib/{writes_jar.RELATIVE_PATH}" if variables["spark_daemons"] == "sparkd" else "",
        public_dir=PUBLIC_DIR,
        accounts=_built_in_job_accounts(variables),
        daemon_memory=spark_config.daemon_heap_size(variables),
        java_options=format_java_options({key: value for key, value in properties.items() if key not in secret}),
        master_options=format_java_options(spark_security.master_property_overrides(variables)) if is_secure(variables) else "",
        secret_file=options_path if secret else "",
        secret_digest=hashlib.sha256(options_text.encode()).hexdigest()[:16],
    )
    validate = {"validate": "/bin/bash -n %s"}
    # A daemon may start at any time and needs every file that spark-env.sh refers to. Therefore, write the secret files before
    # spark-env.sh, and remove obsolete secret files after it.
    return [
        *([_file_entry(script_path, script_text, group, secret=True) | validate] if script_text else []),
        *([_file_entry(options_path, options_text, group, secret=True)] if secret else []),
        _file_entry(f"{conf_dir}/spark-env.sh", script, group) | validate,
        *(_removal_entry(path) for path, content in ((script_path, script_text), (options_path, options_text)) if not content),
    ]


def _configuration_entries(
    variables: Variables, render: Render, event_logs_reachable: bool, state: HostState, conf_files: Sequence[ConfFile]
) -> list[Entry]:
    """Return spark-defaults.conf, java-opts, the files of spark_conf_files, and copies without secrets for other users."""
    conf_dir, group = variables["spark_conf_dir"], _secrets_group(variables)
    secret_files = [file for file in conf_files if file.secret or (file.secret is None and isinstance(file.content, Secret))]
    application_defaults = spark_config.application_defaults(variables, event_logs_reachable, state.machine)
    properties = spark_secrets.add_redaction_pattern(
        application_defaults,
        spark_secrets.parse_secret_xml_properties("".join(file.content for file in secret_files)),
    )
    public = {key: value for key, value in properties.items() if not is_secret(key, value)}
    if is_secure(variables):
        # Users outside the submit group cannot read the key store. Without these properties, they can still use a local master.
        public = {key: value for key, value in public.items() if not key.startswith((spark_security.UI_TLS, "spark.ui.reverseProxy"))}
    defaults = render("spark-defaults.conf.j2", properties=properties)
    contents = {"spark-defaults.conf": defaults} | {file.name: file.content for file in conf_files}
    copies = {} if public == properties else {"spark-defaults.conf": render("spark-defaults.conf.j2", properties=public)}
    for file in conf_files:
        if file in secret_files:
            copies[file.name] = spark_secrets.empty_config_text(file.name)
        elif file.secret is None and (copy := spark_secrets.redact_config_file(file.name, file.content)) != file.content:
            copies[file.name] = copy
    # The options from spark_conf_files come last, so they take precedence.
    users_options = contents.get(JAVA_OPTS_FILE, "")
    contents[JAVA_OPTS_FILE] = JAVA_OPTS + users_options
    public_options = JAVA_OPTS + copies.get(JAVA_OPTS_FILE, users_options)
    entries = [_file_entry(f"{conf_dir}/{name}", content, group, secret=name in copies) for name, content in contents.items()]

    portable_file = _portable_defaults_entry(variables, render, application_defaults)
    public_dir, names = f"{conf_dir}/{PUBLIC_DIR}", "".join(f"{file.name}\n" for file in conf_files)
    if copies:
        # Users without access to secrets get `public_dir` as SPARK_CONF_DIR. Spark reads these two files only from that directory,
        # so copy them even if they have no secrets.
        copies.setdefault("spark-defaults.conf", defaults)
        copies[JAVA_OPTS_FILE] = public_options
        if "content" in portable_file:  # With this file, `sparkd submit` recognizes the directory's values as the cluster's defaults.
            copies[PORTABLE_FILE] = portable_file["content"]
        entries.append({"path": public_dir, "state": "directory"})
        entries += [_file_entry(f"{public_dir}/{name}", content, group) for name, content in copies.items()]
        entries += [_removal_entry(f"{public_dir}/{name}") for name in state.public_files if name not in copies]
    else:
        entries.append(_removal_entry(public_dir))
    return [
        *(_removal_entry(f"{conf_dir}/{name}") for name in state.conf_files if name not in contents),
        _file_entry(f"{conf_dir}/{MANIFEST}", names, group) if names else _removal_entry(f"{conf_dir}/{MANIFEST}"),
        *entries,
        portable_file,
        # A catalog that is set again must be compared with the warehouse again.
        *([] if catalog_settings.catalog_url(variables) else [_removal_entry(catalog_settings.RECORD)]),
        *_connector_file_entries(variables, render, properties, "spark-defaults.conf" in copies, public_options),
    ]


def _portable_defaults_entry(variables: Variables, render: Render, defaults: dict[str, str]) -> Entry:
    """Return the file with the defaults that the leader adds to each submission, and that client bundles copy."""
    path = f"{variables['spark_conf_dir']}/{PORTABLE_FILE}"
    return {"path": path, "content": render("portable-defaults.conf.j2", properties=select_portable_defaults(defaults))}


def _connector_file_entries(
    variables: Variables, render: Render, properties: dict[str, str], secret: bool, java_opts: str
) -> Iterator[Entry]:
    """Yield each Spark version's list of connectors, and its own configuration files if spark_version has other connectors."""
    for version, home in spark_extras.spark_version_dirs(variables).items():
        installed, path = connectors.connectors_for_version(variables, version), f"{home}/{spark_extras.JAR_DIR}/spark-defaults.conf"
        if connectors.required_connectors(variables):
            yield {"path": posixpath.dirname(path), "state": "directory"}
        yield _file_or_removal_entry(f"{home}/{INSTALLED}", "".join(f"{entry}\n" for entry in installed))
        java_opts_path = f"{home}/{spark_extras.JAR_DIR}/{JAVA_OPTS_FILE}"
        if installed == connectors.connectors_for_version(variables):
            yield _removal_entry(path)
            yield _removal_entry(java_opts_path)
        else:
            yield {"path": java_opts_path, "content": java_opts}
            yield _file_entry(
                path,
                render("spark-defaults.conf.j2", properties=add_connector_properties(properties, installed)),
                _secrets_group(variables),
                secret,
            )


def _logging_and_workers_entries(variables: Variables, render: Render) -> list[Entry]:
    conf_dir, event_logs = variables["spark_conf_dir"], spark_config.local_event_log_path(variables)
    loggers = spark_extras.parse_loggers(variables["spark_loggers"])
    hidden_warnings = job_defaults.HIDDEN_WARNINGS if spark_config.uses_sparkd(variables) else ""
    # A directory under /tmp must be created again after each boot. The worker would create a missing one with mode 0755.
    recreated = [f"d {event_logs} 1777 root root -\n"] if event_logs.startswith("/tmp/") else []  # noqa: S108 - No file is created there.
    recreated += [
        f"d {quoting.quote_unit_paths([path])} {mode} {variables['spark_user']} {variables['spark_submit_group']} -\n"
        for path, mode in _private_directory_modes(variables).items()
        if unit_paths.is_within_directories(path, VOLATILE)
    ]
    return [
        {"path": f"{conf_dir}/workers", "content": render("workers.j2")},
        _symlink_entry(f"{conf_dir}/slaves", "workers"),
        {
            "path": f"{conf_dir}/log4j2.properties",
            "content": render("log4j2.properties.j2", loggers=spark_config.APPLICATION_LOGGERS | loggers, hidden_warnings=hidden_warnings),
        },
        {"path": f"{conf_dir}/log4j2-daemon.properties", "content": render("log4j2-daemon.properties.j2", loggers=loggers)},
        {"path": "/etc/tmpfiles.d/spark-ha.conf", "state": "file" if recreated else "absent", "content": "".join(recreated)},
    ]


def _wrapper_script_entries(version_dir: str, render: Render, daemon_memory: str) -> list[Entry]:
    """Return the wrappers for Spark's service scripts and for documented commands that a Spark package may lack."""
    sbin, verbs = f"{version_dir}/sbin", ("start", "stop")
    return [
        {"path": f"{sbin}/spark-service.sh", "content": render("sbin/spark-service.sh.j2", daemon_memory=daemon_memory), "mode": "0755"},
        {"path": f"{sbin}/spark-command.sh", "content": render("sbin/spark-command.sh.j2"), "mode": "0755"},
        *(_symlink_entry(f"{sbin}/{verb}-{service}.sh", "spark-service.sh") for verb in verbs for service in SERVICES),
        *(_symlink_entry(f"{version_dir}/bin/{name}", "../sbin/spark-command.sh") for name in ("run-example", "sparkR")),
        *(
            _symlink_entry(f"{sbin}/{verb}-{name}.sh", "spark-command.sh", True)
            for verb in verbs
            for name in ("thriftserver", "connect-server")
        ),
    ]
