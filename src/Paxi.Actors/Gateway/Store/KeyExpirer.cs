using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

// Counted from the execution of its last renewal, a key normally expires after its TTL, lease.max-drift, one Interval
// and one write. A failed owner adds 1 s, 0.25 s for each further failed replica, and a takeover. A lost expiry or a
// lost quorum adds the time until the key can be written again, and up to 2 s. If every replica that knew the key
// restarts, add the outage. Add one second if the protocol saves the countdowns, and otherwise one whole TTL.
//
// A replica expires at most MaxKeysPerBlock keys in the time of one write, and falls behind if more become due.

/// <summary>
/// Proposes the expiry of the keys in one queue of <see cref="KeyDeadlines"/>, one block at a time, or one block a
/// second while answers are missing. After a restart no key has an owner, so this also limits the rate at which
/// expiries start phase 1.
/// </summary>
/// <param name="actor">The gateway, which acts as the client. Replies are passed to <see cref="Take"/>.</param>
/// <param name="admit">Gives an encoded command the form in which it enters the log.</param>
/// <param name="pass">Takes a block on its way to the log.</param>
internal sealed class KeyExpirer(
    ReplicaContext context, KeyDeadlines deadlines, ExpiryQueue queue, IActorContext actor,
    Func<ReadOnlyMemory<byte>, byte[]> admit, Action<IncomingBatch> pass)
{
    /// <summary>How often the gateway calls <see cref="Propose"/> while any key can expire.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    private const int MaxKeysPerBlock = 128;

    /// <summary>After this time, the next block is sent and unanswered keys become due again.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly IActorRef _gateway = actor.Self;
    private readonly ITimeProvider _clock = actor.System.Clock();
    private readonly int _blockSize = Math.Min(MaxKeysPerBlock, context.Settings.GetInt("sessions.max-outstanding"));
    private readonly Random _random = context.Random(
        $"expiry of {(queue.IsOwned ? "owned" : "other")} keys{context.KeyQuorums.Groups[queue.Group].Prefix}");

    private readonly Dictionary<long, ExpiringKey> _unanswered = [];
    private readonly WireWriter _writer = new();
    private TimeSpan _sentAt;
    private ulong? _session;
    private ulong _minSessionId;
    private long _sequence;

    /// <summary>Whether the last block has repeated one whose session had expired.</summary>
    private bool _isRepeated;

    /// <summary>Whether each block starts with the empty command, for protocols that open sessions with it.</summary>
    public bool OpensSession { get; init; }

    /// <summary>Sends the keys that are due, unless the last block is still under way.</summary>
    public void Propose()
    {
        var (now, count) = (_clock.MonotonicClock, Math.Max(1, _blockSize - (OpensSession ? 1 : 0)));
        var isInFlight = _unanswered.Count > 0 && now < _sentAt + Timeout;
        if (isInFlight)
        {
            return;
        }

        if (deadlines.TakeDue(queue, count, now, Timeout) is [_, ..] due)
        {
            Send(due, isRepeated: false);
        }
    }

    public void Take(IClientReply reply)
    {
        if (reply is not ClientReplies replies || replies.Session != _session)
        {
            return;
        }

        List<ExpiringKey> refused = [];
        try
        {
            for (var reader = new ResultReader(replies); reader.Next();)
            {
                if (reader.Status == CommandStatus.SessionExpired)
                {
                    // An expiry may be executed twice, so it is simply sent again in a new session.
                    (_session, _minSessionId) = (null, Math.Max(_minSessionId, reader.Floor));
                    refused.AddRange(_isRepeated ? [] : _unanswered.Values);
                    _unanswered.Clear();
                }
                else if (_unanswered.Remove(reader.Sequence, out var expire) && reader.Status == CommandStatus.Done)
                {
                    deadlines.Forget(expire);
                }
            }
        }
        catch (WireFormatException)
        {
            // A malformed answer of a peer counts as lost.
        }

        // When these keys are due again, another epoch may have replaced this expirer, and with it the session's floor.
        if (refused.Count > 0)
        {
            Send(refused, isRepeated: true);
        }
        else
        {
            Propose();
        }
    }

    private void Send(List<ExpiringKey> due, bool isRepeated)
    {
        // The keys that were taken are due again after the timeout.
        if (!TryChooseSession(out var session))
        {
            return;
        }

        _unanswered.Clear();
        (_sentAt, _isRepeated) = (_clock.MonotonicClock, isRepeated);
        var (lowest, commands) = (_sequence + 1, new List<(long, ReadOnlyMemory<byte>)>(due.Count));
        if (OpensSession)
        {
            commands.Add((++_sequence, default));
        }

        foreach (var key in due)
        {
            _writer.Clear();
            StoreCommandWriter.Write(key.Expiry, _writer);
            _unanswered.Add(++_sequence, key);
            commands.Add((_sequence, admit(_writer.WrittenMemory)));
        }

        var block = BatchWriter.Block(session, lowest, commands);
        pass(new IncomingBatch(block, session, _sequence, ReadMode.Log, Origin.Of(_gateway), 0));
    }

    private bool TryChooseSession(out ulong session)
    {
        try
        {
            session = _session ??= SessionIds.Choose(_clock.Now, _random, _minSessionId);
            return true;
        }
        catch (InvalidOperationException)
        {
            // One key has no session ID left. The others must still expire.
            (session, _minSessionId) = (0, 0);
            return false;
        }
    }
}
