using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Telemetry;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Forwards blocks to the gateways of other replicas, at most <see cref="MaxHops"/> times each.
/// </summary>
/// <param name="time">The gateway's clock.</param>
internal sealed class Forwarder(ReplicaContext context, ServedCommands served, ReplyRouter replies, ITimeProvider time)
{
    /// <summary>How many times a block may be forwarded between gateways.</summary>
    public const byte MaxHops = 3;

    private static readonly TimeSpan VoterTimeout = TimeSpan.FromSeconds(1.5);

    private int _nextVoter;
    private TimeSpan? _unansweredSince;

    /// <summary>The number of forwarded commands.</summary>
    public long Commands { get; private set; }

    /// <summary>Forwards a client's block.</summary>
    /// <returns>False if it has reached the hop limit.</returns>
    public bool TrySend(IncomingBatch batch, ReplicaId to)
    {
        if (batch.Hops >= MaxHops)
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

    /// <summary>Forwards blocks that this replica has admitted, but that another replica must propose.</summary>
    /// <returns>False if they have reached the hop limit.</returns>
    public bool TrySend(PassOn passed)
    {
        if (passed.Hops >= MaxHops)
        {
            return false;
        }

        Send(passed.To, passed.Batch, new ForwardBatch(passed.Asked, (byte)(passed.Hops + 1), passed.Batch)
        {
            // Without owner leases, a forwarded read gets the strongest mode.
            Mode = context.AllowsOwnerLeases ? passed.Mode : ReadMode.Log,
            IsOnlyCopy = passed.IsOnlyCopy && context.Epoch.Level >= Epoch.OnlyCopyLevel,
        });
        return true;
    }

    /// <summary>The voter to which a non-voter forwards.</summary>
    /// <param name="keepsSessions">
    /// Whether a session belongs to one replica. If so, all blocks go to the same voter until it stops answering.
    /// </param>
    public ReplicaId NextVoter(bool keepsSessions)
    {
        if (!keepsSessions)
        {
            return context.Members[_nextVoter++ % context.Members.Length];
        }

        var now = time.MonotonicClock;
        if (now - (_unansweredSince ??= now) > VoterTimeout)
        {
            (_nextVoter, _unansweredSince) = (_nextVoter + 1, now);
        }

        return context.Members[_nextVoter % context.Members.Length];
    }

    /// <summary>Records that another gateway has answered.</summary>
    public void OnAnswer() => _unansweredSince = null;

    private void Send(ReplicaId to, Batch batch, IWireMessage message)
    {
        Commands += batch.Count;
        replies.Large.Add(batch, to);
        foreach (var traces in served.TracesOf(batch))
        {
            context.Links.Send(to, traces);
        }

        context.Links.Send(to, message);
    }
}
