using Paxi.Actors;

namespace Paxi.Protocols.EPaxos;

/// <summary>The local state of the EPaxos instances that one replica, their owner, coordinates, by index.</summary>
internal sealed class Column(ReplicaId owner)
{
    private readonly Dictionary<long, InstanceState> _states = [];

    public ReplicaId Owner { get; } = owner;

    /// <summary>The instances up to this index are truncated.</summary>
    public long Cut { get; private set; }

    /// <summary>Some instances up to this index exist only in a snapshot. It is at least <see cref="Cut"/>.</summary>
    public long Gone { get; private set; }

    /// <summary>The instances above <see cref="Gone"/> and up to this index are committed here.</summary>
    public long Committed { get; private set; }

    /// <summary>The highest index for which a state was added.</summary>
    public long Top { get; private set; }

    /// <summary>The highest known index. All instances up to it must eventually commit, possibly as no-ops.</summary>
    public long Seen { get; private set; }

    /// <summary>The size of the states above <see cref="Committed"/>.</summary>
    public long BytesAhead { get; private set; }

    public int Count => _states.Count;

    /// <summary>All states, unsorted.</summary>
    public IEnumerable<InstanceState> States => _states.Values;

    public InstanceState? this[long index] => _states.GetValueOrDefault(index);

    public void See(long index) => Seen = Math.Max(Seen, index);

    public InstanceState Add(InstanceState state)
    {
        _states.Add(state.Id.Index, state);
        Top = Math.Max(Top, state.Id.Index);
        See(Top);
        BytesAhead += state.Id.Index > Committed ? state.Size : 0;
        return state;
    }

    /// <summary>Sets the proposal of a state that has none yet.</summary>
    public void SetProposal(InstanceState state, Proposal proposal)
    {
        state.Proposal = proposal;
        BytesAhead += state.Id.Index > Committed ? proposal.Size : 0;
    }

    /// <summary>Advances <see cref="Committed"/>. Call it after each commit.</summary>
    public void Advance()
    {
        for (; this[Committed + 1] is { IsCommitted: true } next; Committed++)
        {
            BytesAhead -= next.Size;
        }
    }

    /// <summary>Records that a durable snapshot covers the instances up to this index.</summary>
    public void SkipTo(long index)
    {
        if (index > Committed)
        {
            BytesAhead -= Between(Committed, index).Sum(static state => (long)state.Size);
            Committed = Gone = index;
            See(index);
            Advance();
        }
    }

    public void CutTo(long index)
    {
        SkipTo(index);
        foreach (var state in Between(Cut, index))
        {
            state.IsCut = true;
            _states.Remove(state.Id.Index);
        }

        (Cut, Gone) = (index, Math.Max(Gone, index));
    }

    /// <summary>The states above one index and up to another, ascending.</summary>
    public List<InstanceState> Between(long above, long last)
    {
        if (last - above > 2L * _states.Count)
        {
            return [.. _states.Values.Where(state => state.Id.Index > above && state.Id.Index <= last).OrderBy(static state => state.Id.Index)];
        }

        var found = new List<InstanceState>();
        for (var index = above + 1; index <= last; index++)
        {
            if (this[index] is { } state)
            {
                found.Add(state);
            }
        }

        return found;
    }
}
