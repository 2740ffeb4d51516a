using Paxi.Actors;

namespace Paxi.Protocols.EPaxos;

/// <summary>The instances of one owner at this replica, by index.</summary>
internal sealed class Column(ReplicaId owner)
{
    private readonly Dictionary<long, InstanceState> _states = [];

    public ReplicaId Owner { get; } = owner;

    /// <summary>All up to here are forgotten.</summary>
    public long Cut { get; private set; }

    /// <summary>Up to here some are known from a snapshot only; not below <see cref="Cut"/>.</summary>
    public long Gone { get; private set; }

    /// <summary>All from <see cref="Gone"/> up to here are committed here.</summary>
    public long Committed { get; private set; }

    /// <summary>None above has a state.</summary>
    public long Top { get; private set; }

    /// <summary>All up to here must be committed some day, as no-ops if need be.</summary>
    public long Seen { get; private set; }

    /// <summary>The size of the states above <see cref="Committed"/>.</summary>
    public long BytesAhead { get; private set; }

    public int Count => _states.Count;

    /// <summary>In no order.</summary>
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

    /// <summary>For a state that has none.</summary>
    public void SetProposal(InstanceState state, Proposal proposal)
    {
        state.Proposal = proposal;
        BytesAhead += state.Id.Index > Committed ? proposal.Size : 0;
    }

    /// <summary>After a commit.</summary>
    public void Advance()
    {
        for (; this[Committed + 1] is { IsCommitted: true } next; Committed++)
        {
            BytesAhead -= next.Size;
        }
    }

    /// <summary>A durable snapshot has all up to here.</summary>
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
