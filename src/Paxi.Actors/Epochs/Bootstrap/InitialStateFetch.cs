using Akka.Event;

namespace Paxi.Actors.Epochs;

/// <summary>Copies an initial state between founders, one part at a time (StagedState.cs).</summary>
internal sealed class InitialStateFetch(
    IEpochHost host, IEpochState state, EpochOptions options, StagedState staged, InitialStateLimits limits)
{
    private const int MaxTimeoutDoublings = 4;

    /// <summary>A copy ends after this many retransmit intervals without a request for a vote or a new part.</summary>
    private const int MaxSilentIntervals = 40;

    /// <summary>The last request for a vote that waits for the state.</summary>
    private EpochAccept? _waiting;
    private TimeSpan _wantedAt;
    private ReplicaId _source;
    private TimeSpan _askedAt;
    private int _doublings;
    private string? _lastRefusal;

    public bool IsActive =>
        state.IsNew && _waiting is not null && host.Now - _wantedAt < MaxSilentIntervals * options.RetransmitInterval;

    private InitialState Wanted => _waiting!.Epoch.InitialState!;

    /// <returns>True if the vote must wait. The actor receives the request again when the state is stored.</returns>
    public bool TryDefer(EpochAccept accept)
    {
        if (accept.Epoch.InitialState is not { } wanted || staged.Has(wanted))
        {
            return false;
        }

        var continues = IsActive && Wanted == wanted;
        if (!continues && limits.FindRefusal(wanted) is { } refusal)
        {
            WarnOnce(refusal);
            return true;
        }

        (_waiting, _wantedAt) = (accept, host.Now);
        if (!continues)
        {
            _doublings = 0;
            Ask(accept.From);
        }

        return true;
    }

    /// <summary>Asks the next founder if one is silent, because the proposer itself may lack the state.</summary>
    public void OnInterval()
    {
        if (IsActive && host.Now - _askedAt >= options.RetransmitInterval * (2 << _doublings))
        {
            var voters = state.Current.Voters;
            _doublings = Math.Min(_doublings + 1, MaxTimeoutDoublings);
            var next = voters[(voters.IndexOf(_source) + 1) % voters.Length];
            Ask(next == state.Self ? voters[(voters.IndexOf(next) + 1) % voters.Length] : next);
        }
    }

    public void OnRequest(InitialPartRequest request)
    {
        if (state.Current.Voters.Contains(request.From) && staged.ReadPart(request.Hash, request.Number) is { } bytes)
        {
            host.Send(request.From, new InitialPart(state.Self, request.Hash, request.Number, bytes));
        }
    }

    public void OnPart(InitialPart part)
    {
        if (!IsActive || part.Hash != Wanted.Hash)
        {
            return;
        }

        var outcome = staged.Add(Wanted, part.Number, part.Bytes, () => Continue(part.From));
        if (outcome == PartOutcome.Stored)
        {
            // If this founder is the proposer, nobody repeats the request during the copy.
            _wantedAt = host.Now;
        }
        else if (outcome == PartOutcome.Damaged)
        {
            WarnOnce($"the copy from {part.From} does not match its checksum");
            _waiting = null;
        }
    }

    private void Continue(ReplicaId source)
    {
        if (!IsActive)
        {
            return;
        }

        if (!staged.Has(Wanted))
        {
            Ask(source);
            return;
        }

        host.TellSelf(_waiting!);
        _waiting = null;
    }

    private void Ask(ReplicaId source)
    {
        (_source, _askedAt) = (source, host.Now);
        host.Send(source, new InitialPartRequest(state.Self, Wanted.Hash, staged.NextPartOf(Wanted)));
    }

    private void WarnOnce(string refusal)
    {
        if (refusal != _lastRefusal)
        {
            _lastRefusal = refusal;
            host.Log.Warning("Replica {0} cannot take part in the restore: {1}.", state.Self, refusal);
        }
    }
}
