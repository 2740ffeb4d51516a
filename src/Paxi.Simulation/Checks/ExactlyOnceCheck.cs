using Paxi.Actors;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that a command takes effect at most once, however often it was sent, proposed and decided. A command is
/// identified by its session and sequence number. Also checks that a slot has the same effects on every replica, since
/// sessions are part of the replicated state.
/// </summary>
internal sealed class ExactlyOnceCheck : Check
{
    private readonly HashSet<(ulong Session, long Sequence)> _done = [];

    public override string Name => "exactly once";

    public override string Source =>
        "Lee et al., Implementing Linearizability at Large Scale and Low Latency (SOSP 2015), section 3: "
        + "exactly-once semantics";

    internal override void TookEffect(ReplicaId replica, string log, long slot, Batch batch, SlotEffects effects)
    {
        if (effects.IsFirst)
        {
            Match(replica, log, slot, batch, effects.Bodies);
        }
        else if (!effects.Bodies.SequenceEqual(effects.First))
        {
            Violate(
                $"slot {slot}{In(log)} has {effects.Bodies.Count} effects on {replica}, which differ from the "
                + $"{effects.First.Count} effects on the replica that executed it first");
        }
    }

    /// <summary>Matches each effect, in order, to a command of the batch that has not taken effect before.</summary>
    private void Match(ReplicaId replica, string log, long slot, Batch batch, IReadOnlyList<UInt128> bodies)
    {
        var next = 0;
        var reader = new BatchReader(batch);
        (ulong, long)? repeated = null;
        while (next < bodies.Count && reader.NextBlock())
        {
            while (next < bodies.Count && reader.NextCommand())
            {
                if (BatchView.DigestOf(VersionStamp.Strip(reader.Body.Span)) != bodies[next])
                {
                    continue;
                }

                if (_done.Add((reader.Session, reader.Sequence)))
                {
                    next++;
                    repeated = null;
                }
                else
                {
                    repeated ??= (reader.Session, reader.Sequence);
                }
            }
        }

        if (next == bodies.Count)
        {
            return;
        }

        Violate(repeated is var (session, sequence)
            ? $"command {sequence} of session {session:x} takes effect a second time in slot "
                + $"{slot}{In(log)} on {replica}"
            : $"in slot {slot}{In(log)} on {replica} a command takes effect that is not in the slot, or out of order");
    }
}
