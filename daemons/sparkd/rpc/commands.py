"""Convert the scheduler's commands (effects) to the messages that a master sends to a worker."""

from __future__ import annotations

from ..core import effects as fx
from ..core.values import Epoch, RunAs
from . import messages as msg

Command = fx.AcceptWorker | fx.AckJournal | fx.LaunchDriver | fx.LaunchExecutor | fx.EndProcess | fx.ForgetApplication | fx.NotifyExclusion


def to_worker_message(effect: Command, epoch: Epoch, run_as: RunAs | None = None) -> msg.FromMaster:
    """Convert a scheduler command to the message for the worker.

    The message carries the leader's epoch, a number that increases with each new leader. Workers use it to reject a former leader.
    """
    match effect:
        case fx.AcceptWorker():
            return msg.Accepted(epoch, effect.drop, effect.acknowledged)
        case fx.AckJournal():
            return msg.Ack(epoch, effect.seq, effect.sent_s, effect.stored_writes)
        case fx.LaunchDriver():
            return msg.LaunchDriver(epoch, effect.ref, effect.description, effect.resources, run_as)
        case fx.LaunchExecutor():
            what = (effect.profile_id, effect.cores, effect.memory_mb, effect.description, effect.resources)
            return msg.LaunchExecutor(epoch, effect.ref, *what, run_as, effect.heap_mb)
        case fx.EndProcess():
            return msg.End(epoch, effect.ref, effect.why)
        case fx.ForgetApplication():
            return msg.ForgetApplication(epoch, effect.app_id)
        case fx.NotifyExclusion():
            return msg.Aside(epoch, effect.why)
