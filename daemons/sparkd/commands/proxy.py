"""Command line for `sparkd proxy`. The proxy is implemented in client/proxy.py."""

from __future__ import annotations

import argparse
import asyncio
import pwd
import signal

from .common import CA_FILE_HELP, UsageError, add_patience_option, create_client, create_command_parser, print_stderr

EPILOG = """example:
  sparkd proxy --masters h1:6066,h2:6066 --token-file ~/.spark-token &
  spark-submit --master spark://127.0.0.1:6066 --deploy-mode cluster --conf spark.master.rest.enabled=true --class Main app.jar

The proxy listens on loopback only. It serves its own account and the accounts in --allow-user, and rejects all others, including root."""


def _parse_account(text: str) -> int:
    """Return the uid for an account's name or uid."""
    try:
        return pwd.getpwnam(text).pw_uid
    except (KeyError, ValueError):
        if text.isascii() and text.isdigit():
            return int(text)
        raise argparse.ArgumentTypeError(f"this machine has no account {text!r}; pass the name or uid of a local account") from None


def run(argv: list[str]) -> int:
    """Run the proxy until SIGINT or SIGTERM."""
    options = create_command_parser(
        "proxy", "Forward REST requests to the leader and add the token, for clients without token support (spark-submit).", EPILOG
    )
    options.add_argument(
        "--listen", default="127.0.0.1:6066", metavar="HOST:PORT", help="loopback address to listen on (default: 127.0.0.1:6066)"
    )
    options.add_argument(
        "--masters",
        "--master",
        default="",
        metavar="H1:6066,H2:6066",
        help="REST addresses or a spark:// URL (default: SPARKD_MASTERS, spark.master, or localhost)",
    )
    options.add_argument(
        "--token-file", default="", metavar="FILE", help="file with a bearer token or a JWS signing key (default: SPARKD_TOKEN_FILE)"
    )
    options.add_argument("--ca-file", default="", metavar="FILE", help=CA_FILE_HELP)
    accounts = options.add_mutually_exclusive_group()
    about = "also serve this local account, given as a name or a uid; can be repeated"
    accounts.add_argument("--allow-user", type=_parse_account, action="append", default=[], metavar="USER", help=about)
    about = "serve every client that can connect; required where the proxy cannot identify accounts, as on macOS"
    accounts.add_argument("--allow-all-users", action="store_true", help=about)
    add_patience_option(options, "how long a request waits for a leader", 30.0)
    args = options.parse_args(argv)
    from ..config.loader import is_loopback
    from ..config.values import parse_endpoint

    listen = parse_endpoint(args.listen, 6066)
    if listen is None or not is_loopback(listen[0]):
        raise UsageError(f"--listen {args.listen!r}: expected a loopback address and a port, such as 127.0.0.1:6066")
    client = create_client(args)
    if listen in (client.routes.get(master, master) for master in client.masters):
        raise UsageError(
            f"--listen {args.listen}: the proxy would forward to itself; pass the masters with --masters, or listen on another port"
        )
    from ..client.local_peers import can_identify_peers
    from ..client.proxy import Proxy, serve

    if not args.allow_all_users and not can_identify_peers(listen[0]):
        raise UsageError(
            "the proxy cannot identify its clients' accounts, because /proc/net/tcp does not list them on this machine; "
            "if all local users may use the token, pass --allow-all-users"
        )
    allowed_uids = None if args.allow_all_users else args.allow_user

    async def main() -> None:
        stop, ready = asyncio.Event(), asyncio.Event()
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, stop.set)
        proxy = Proxy(client.masters, client.token, args.patience, client.tls.context if client.tls else None, client.routes, allowed_uids)
        work = asyncio.ensure_future(serve(proxy, *listen, ready, stop))
        started = asyncio.ensure_future(ready.wait())
        await asyncio.wait({work, started}, return_when=asyncio.FIRST_COMPLETED)
        if ready.is_set():
            names = ", ".join(f"{host}:{port}" for host, port in client.masters)
            print_stderr(
                f"listening on {listen[0]}:{listen[1]} and forwarding to {names}{'' if client.token.header() else ', without a token'}"
            )
        started.cancel()
        await work

    asyncio.run(main())
    return 0
