using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that the store is linearizable, by comparing every reply with a reference model (<see cref="ModelStep"/>).
/// The model executes the clients' commands in the order in which they first take effect, and keeps each state. A write
/// must match one such step after it was sent, which no other write has matched. A read or a refusal must match a state
/// that is at least as new as any that a reply had shown before it was sent. Together these form a linearization,
/// wherever the order came from.
/// </summary>
internal sealed partial class StoreCheck(StoreChoices choices, StoreBounds bounds, Func<TimeSpan> now) : Check
{
    public const string Watches = "watches";
    public const string Once = "failed means without effect, done means once";
    public const string Manual = "docs/concepts/store.md";

    private const int MaxShownLength = 600;

    private readonly List<ModelState> _states = [new()];
    private readonly Dictionary<UInt128, Write> _writes = [];
    private readonly List<Call> _calls = [];

    /// <summary>The index of the latest state that a reply has shown.</summary>
    private int _latestShownState;

    /// <summary>The highest revision that a reply has contained.</summary>
    private long _highestRevision;

    public override string Name => "answers of the store";

    public override string Source => "Herlihy and Wing (1990), section 2";

    public ModelState State => _states[^1];

    /// <summary>One line for each command and its reply.</summary>
    public IEnumerable<string> Lines => _calls.Select(static call => call.ToString());

    /// <summary>Records that a client sends the command.</summary>
    /// <param name="body">The digest of its bytes.</param>
    /// <returns>The callback for its reply.</returns>
    public Action<Reply> Begin(long client, Command command, UInt128 body, ReadMode mode)
    {
        var call = new Call(
            client, command, now(), _states.Count, mode == ReadMode.Any ? null : _latestShownState, _highestRevision);
        _calls.Add(call);
        Write? write = null;
        if (!KeyValueCodec.IsReadOnly(command))
        {
            write = _writes.GetValueOrDefault(body) ?? (_writes[body] = new Write(command));
            write.Allowed++;
        }

        return reply => OnReply(call, write, reply);
    }

    /// <summary>Executes a command on the model when it first takes effect at any replica.</summary>
    public void Apply(UInt128 digest, byte[] body)
    {
        var state = State;
        if (_writes.TryGetValue(digest, out var write))
        {
            (state, var reply) = ModelStep.Do(
                state, write.Command, write.Command is GrantLease { Id: 0 } ? ChosenId() : 0);
            if (reply.Outcome == Outcome.Done)
            {
                UseAttempt(write);
                write.Effects.Add(new Effect(_states.Count, reply));
                Array.ForEach(LeasesOf(write.Command, reply, state), lease => lease.RenewedAt = now());
            }
        }
        else
        {
            state = ApplyInternalCommand(state, body);
        }

        _states.Add(FollowCompaction(state));
    }

    private void OnReply(Call call, Write? write, Reply reply)
    {
        (call.Reply, call.End) = (reply, now());
        if (reply.Outcome == Outcome.Failed && write is not null)
        {
            UseAttempt(write);
        }

        if (reply is { Outcome: Outcome.Failed, FailureKind: FailureKind.Invalid, Store: null })
        {
            Violate($"{call}, but the command is valid");
        }

        // NotBegun reflects the settings of a gateway, not the state of the store.
        if (reply is { Outcome: not Outcome.Done, Store: null or StoreRefusal { Fault: StoreFault.NotBegun } })
        {
            return;
        }

        if (call.Earliest is not null && reply.Store is { Revision: > 0 } result)
        {
            if (result.Revision < call.Revision)
            {
                Violate(Text($"{call}, and revision {call.Revision} was reported before it was sent"));
            }

            _highestRevision = Math.Max(_highestRevision, result.Revision);
        }

        // A watch treats a lower revision in a later linearizable read as a reset, so a long poll's counts too.
        if (IsLongPoll(call.Command) && reply.Store is ChangesResult pushed)
        {
            _highestRevision = Math.Max(_highestRevision, pushed.Revision);
        }

        var stateIndex = write is not null && reply.Outcome == Outcome.Done
            ? MatchWrite(call, write, reply)
            : MatchRead(call, reply);
        _latestShownState = call.Earliest is null ? _latestShownState : Math.Max(_latestShownState, stateIndex);
    }

    /// <summary>
    /// Among equal commands, the first to complete takes the earliest effect, which leaves the others most choice.
    /// </summary>
    private int MatchWrite(Call call, Write write, Reply reply)
    {
        var answer = StoreText.Of(reply);
        var index = write.Effects.FindIndex(
            effect => effect.Place >= call.Next && StoreText.Of(effect.Reply) == answer);
        if (index < 0)
        {
            var other = write.Effects.FindLast(effect => effect.Place >= call.Next)?.Reply
                ?? ModelStep.Do(State, call.Command).Reply;
            Violate($"{call}; no step of the model matches; the model answers {Truncate(StoreText.Of(other))}");
            return 0;
        }

        var stateIndex = write.Effects[index].Place;
        write.Effects.RemoveAt(index);
        foreach (var lease in LeasesOf(call.Command, reply, _states[stateIndex]))
        {
            RecordAcknowledgment(lease, call.Start);
        }

        return stateIndex;
    }

    private int MatchRead(Call call, Reply reply)
    {
        var answer = StoreText.Of(reply);
        if (reply.Store is LeaseResult lease && (lease.Remaining < TimeSpan.Zero || lease.Remaining > lease.TimeToLive))
        {
            Violate(Text($"{call}, with {lease.Remaining.TotalMilliseconds} ms left"));
        }

        // A stale read may match any state, and usually matches a recent one. Other reads take the earliest match.
        var min = call.Earliest ?? 0;
        string? expected = null;
        for (var step = 0; step < _states.Count - min; step++)
        {
            var stateIndex = call.Earliest is null ? _states.Count - 1 - step : min + step;
            if (reply.Store is { Revision: > 0 } result && result.Revision != _states[stateIndex].Revision)
            {
                continue;
            }

            // A long poll survives a compaction during its wait. Its changes must still be complete.
            var state = IsLongPoll(call.Command) && reply.Outcome == Outcome.Done
                ? _states[stateIndex] with { ServesCompacted = true }
                : _states[stateIndex];
            expected = StoreText.Of(ModelStep.Do(state, call.Command).Reply);
            if (expected == answer)
            {
                return stateIndex;
            }
        }

        var message = $"{call}; " + (expected is null
            ? Text($"the model was at revisions {_states[min].Revision} to {State.Revision} meanwhile")
            : $"the model answers {Truncate(expected)}");
        Violate(call.Command is ReadChanges ? Watches : Name, call.Command is ReadChanges ? Manual : Source, message);
        return 0;
    }

    private void UseAttempt(Write write)
    {
        if (--write.Allowed < 0)
        {
            Violate(Once, Source,
                $"{StoreText.Of(write.Command)} takes effect more often than it was sent, "
                + "not counting the attempts that failed");
        }
    }

    private static bool IsLongPoll(Command command) =>
        command is ReadChanges read && WatchHold.ChannelOf(read) is not null;

    private static string Truncate(string text) => text.Length <= MaxShownLength ? text : $"{text[..MaxShownLength]}…";

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    /// <param name="Place">The index of the state after the write.</param>
    private sealed record Effect(int Place, Reply Reply);

    /// <summary>All writes with the same bytes.</summary>
    private sealed class Write(Command command)
    {
        public Command Command => command;

        /// <summary>How often it may still take effect.</summary>
        public int Allowed { get; set; }

        /// <summary>The effects that no reply has matched yet.</summary>
        public List<Effect> Effects { get; } = [];
    }

    /// <param name="Next">The first state that was created after it was sent.</param>
    /// <param name="Earliest">The first state that it may be answered from; null for a read that may be stale.</param>
    /// <param name="Revision">The highest revision that was reported before it was sent.</param>
    private sealed record Call(long Client, Command Command, TimeSpan Start, int Next, int? Earliest, long Revision)
    {
        public Reply? Reply { get; set; }

        public TimeSpan? End { get; set; }

        public override string ToString() =>
            Text($"{Start.TotalMilliseconds:0.000} to ")
            + Text($"{(End is { } end ? Text($"{end.TotalMilliseconds:0.000}") : "?")} ms, ")
            + Text($"client {Client}: {Truncate(StoreText.Of(Command))}{(Earliest is null ? " (any)" : "")}")
            + (Reply is null ? "" : $" → {Truncate(StoreText.Of(Reply))}");
    }
}
