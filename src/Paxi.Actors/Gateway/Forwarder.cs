using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Telemetry;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>Passes blocks on to the gateways of other replicas, no more than <see cref="GatewayActor.MaxHops"/> times each.</summary>
/// <param name="time">The gateway's.</param>
internal sealed class Forwarder(ReplicaContext context, ServedCommands served, ReplyRouter replies, ITimeProvider time)
{
    private static readonly TimeSpan VoterPatience = TimeSpan.FromSeconds(1.5);

    private int _nextVoter;
    private TimeSpan? _unansweredSince;

    /// <summary>Commands that it has passed on.</summary>
    public long Commands { get; private set; }

    /// <summary>A client's block.</summary>
    /// <returns>False when it has been passed on too often.</returns>
    public bool TrySend(IncomingBatch batch, ReplicaId to)
    {
        if (batch.Hops >= GatewayActor.MaxHops)
        {
            return false;
        }

        var asked = batch.Origin.Gateway;
        if (batch.Origin.Client is not null)
        {
            replies.Expect(batch.Session, batch.Origin);
            asked = context.Self;
        }

        Send(to, batch, new Forward(asked, (byte)(batch.Hops + 1), batch.Session, batch.Request, batch.Mode, batch));
        return true;
    }

    /// <summary>Blocks that this replica has taken in, and of which it knows now that another one is to propose them.</summary>
    /// <returns>False when they have been passed on too often.</returns>
    public bool TrySend(PassOn passed)
    {
        if (passed.Hops >= GatewayActor.MaxHops)
        {
            return false;
        }

        Send(passed.To, passed.Batch, new ForwardBatch(passed.Asked, (byte)(passed.Hops + 1), passed.Batch));
        return true;
    }

    /// <summary>Whom a replica without a vote asks.</summary>
    /// <param name="keepsSessions">Where a session belongs to one replica, all go to the same voter until it is silent.</param>
    public ReplicaId NextVoter(bool keepsSessions)
    {
        if (!keepsSessions)
        {
            return context.Members[_nextVoter++ % context.Members.Length];
        }

        var now = time.MonotonicClock;
        if (now - (_unansweredSince ??= now) > VoterPatience)
        {
            (_nextVoter, _unansweredSince) = (_nextVoter + 1, now);
        }

        return context.Members[_nextVoter % context.Members.Length];
    }

    /// <summary>Another gateway has answered.</summary>
    public void Answered() => _unansweredSince = null;

    private void Send(ReplicaId to, Batch batch, IWireMessage message)
    {
        Commands += batch.Count;
        foreach (var traces in served.TracesOf(batch))
        {
            context.Links.Send(to, traces);
        }

        context.Links.Send(to, message);
    }
}
