using System.Security.Cryptography;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

// Creating a cluster from a backup.
//
//   paxi restore                    One founder                       The other founders
//     | UploadPart ---------------> |                                   |
//     | BootstrapRequest ---------> | EpochPrepare, EpochAccept ------> |   the first epoch names the state
//     |                             | <------------- InitialPartRequest |
//     |                             | InitialPart --------------------> |
//     |                             | <------------------ EpochAccepted |
//
// The command builds the state once, so the founders only copy bytes, and use no clock. It uploads to one founder,
// because replicas usually accept administration only from their own machine.
//
//   1. A founder votes for an epoch that names a state only when it has durably stored that state, with that hash.
//   2. It has room for one state, which another upload or download replaces until it has voted. Phase 1 needs every
//      founder, so a founder with a vote is never asked to vote for another state, and can provide its own.
//   3. The commit that stores its first epoch either marks the state as decided, or deletes it. A decided state is
//      installed before the roles start (InitialStateInstaller.cs).
//   4. A founder that has voted for a state, and then learns of a later epoch of that cluster, first adopts the epoch
//      of its vote. From then on, it is an ordinary replica that is behind.
//
// The decision needs the vote of every founder. So all of them begin with the same state, or no cluster exists and the
// parts have no effect. Any other replica copies the keys from the voters as usual.

/// <summary>The <see cref="InitialState"/> that this founder has stored, or is receiving.</summary>
internal sealed class StagedState
{
    private readonly IEpochHost _host;
    private readonly IEpochState _epochs;
    private readonly IJournalStore _store;
    private readonly LocalJournal _journal;
    private readonly Func<Epoch?> _accepted;

    /// <summary>The progress is only in memory, so a transfer starts again after a crash.</summary>
    private Transfer? _transfer;
    private InitialState? _complete;
    private bool _hasUndecidedParts;

    public StagedState(
        IEpochHost host, IEpochState epochs, IJournalStore store, LocalJournal journal, Func<Epoch?> accepted)
    {
        (_host, _epochs, _store, _journal, _accepted) = (host, epochs, store, journal, accepted);
        var (state, decided) = InitialStateJournal.Read(store);
        Decided = decided?.InitialState;
        _complete = decided is null ? state : null;
        _hasUndecidedParts = decided is null && epochs.IsNew && InitialStateJournal.ReadParts(store).Any();
    }

    /// <summary>The state with which this founder's cluster was created; null for none.</summary>
    public InitialState? Decided { get; private set; }

    /// <summary>The first epoch for which this founder has voted, which is the only one that can be decided.</summary>
    public Epoch? Vote => _epochs.IsNew ? _accepted() : null;

    /// <summary>Whether all parts of the state are durable.</summary>
    public bool Has(InitialState? state) => state is not null && state == _complete;

    /// <summary>Whether this founder has, or is receiving, a state other than this one.</summary>
    public bool HasOtherThan(InitialState state) => (_transfer?.State ?? _complete ?? state) != state;

    public long NextPartOf(InitialState? state) => _transfer is { } open && open.State == state ? open.Next : 0;

    /// <summary>Null unless the state is complete, and has such a part.</summary>
    public byte[]? ReadPart(string hash, long number) => _complete?.Hash == hash && number < _complete.Parts
        ? InitialStateJournal.ReadParts(_store, number).First().Bytes
        : null;

    /// <summary>Stores the next part. Part 0 replaces any other state.</summary>
    /// <param name="onDurable">Is called only if the part is stored.</param>
    public PartOutcome Add(InitialState state, long number, ReadOnlyMemory<byte> bytes, Action onDurable)
    {
        var isWanted = _epochs.IsNew && Vote is null && !Has(state);
        if (!isWanted || number != NextPartOf(state))
        {
            return PartOutcome.Unexpected;
        }

        List<JournalWrite> writes = [];
        if (number == 0)
        {
            Reset();
            (_transfer, _hasUndecidedParts) = (new Transfer(state), true);
            writes.Add(InitialStateJournal.DeleteAll);
        }

        var transfer = _transfer!;
        if (!transfer.TryAdd(bytes.Span))
        {
            Reset();
            return PartOutcome.Damaged;
        }

        var isLast = transfer.Next == state.Parts;
        writes.Add(InitialStateJournal.Part(number, bytes));
        if (isLast)
        {
            writes.Add(InitialStateJournal.Staged(state));
        }

        _host.Persist(writes, new PartDurable(() =>
        {
            if (isLast && _transfer == transfer)
            {
                Reset();
                _complete = state;
            }

            onDurable();
        }));
        return PartOutcome.Stored;
    }

    /// <summary>The epoch to adopt when that one is known to be decided (rule 4).</summary>
    public Epoch FirstToAdopt(Epoch decided) =>
        Vote is { InitialState: not null } first && first.Identity!.Id == decided.Identity?.Id && IsFounderOf(first)
            ? first
            : decided;

    /// <summary>The writes that belong in the commit of this replica's first epoch (rule 3).</summary>
    public JournalWrite[] Settle(Epoch epoch)
    {
        var (complete, hadParts) = (_complete, _hasUndecidedParts);
        Reset();
        _hasUndecidedParts = false;
        if (epoch.InitialState is not { } state || !IsFounderOf(epoch))
        {
            return hadParts ? [InitialStateJournal.DeleteAll] : [];
        }

        Decided = state == complete ? state : throw new InvariantException(
            "every founder has stored the initial state", $"{_epochs.Self} lacks {state.Hash} in {epoch}");
        return [InitialStateJournal.Decided(epoch)];
    }

    private bool IsFounderOf(Epoch first) =>
        first.Voters.Contains(_epochs.Self) && first.ListsJournal(_epochs.Self, _journal.Id);

    private void Reset()
    {
        _transfer?.Dispose();
        (_transfer, _complete) = (null, null);
    }

    /// <summary>The token of a part's commit.</summary>
    public sealed record PartDurable(Action Continue) : INoSerializationVerificationNeeded;

    private sealed class Transfer(InitialState state) : IDisposable
    {
        private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        private long _length;

        public InitialState State => state;

        public long Next { get; private set; }

        /// <returns>False if the parts do not match their description.</returns>
        public bool TryAdd(ReadOnlySpan<byte> part)
        {
            _hash.AppendData(part);
            _length += part.Length;
            if (++Next > state.Parts || part.Length > InitialState.MaxPartBytes)
            {
                return false;
            }

            return Next < state.Parts
                ? !part.IsEmpty && _length < state.Length
                : _length == state.Length && Convert.ToHexStringLower(_hash.GetCurrentHash()) == state.Hash;
        }

        public void Dispose() => _hash.Dispose();
    }
}

/// <summary>What <see cref="StagedState.Add"/> has done with a part.</summary>
internal enum PartOutcome
{
    Stored,

    /// <summary>It is not the next part, or the founder takes none now. Nothing was changed.</summary>
    Unexpected,

    /// <summary>The parts do not match their description, so the transfer must start again.</summary>
    Damaged,
}
