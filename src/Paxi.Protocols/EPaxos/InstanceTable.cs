using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>A replica's untruncated EPaxos instances, in memory and on disk. See EPaxosMessages.cs.</summary>
internal sealed class InstanceTable
{
    /// <summary>The maximum number of instances of one owner. It is reached only if snapshots fail.</summary>
    private const int MaxStates = 1 << 21;

    /// <summary>
    /// The maximum size of one owner's instances after its committed prefix. An instance within twice
    /// <see cref="EPaxosOptions.Window"/> of that prefix is always accepted.
    /// </summary>
    private const long MaxBytesAhead = 16 << 20;

    private readonly Outbox _outbox;
    private readonly List<Column> _columns = [];

    /// <summary>Reads the journal.</summary>
    public InstanceTable(IJournalStore store, Outbox outbox)
    {
        _outbox = outbox;
        (Floor, var cut, FirstOwn) = EPaxosJournal.ReadMarks(store);
        See(Floor);
        foreach (var last in cut.Lasts)
        {
            this[last.Owner].CutTo(last.Index);
        }

        foreach (var state in EPaxosJournal.ReadStates(store))
        {
            this[state.Id.Owner].Add(state);
            See(state.Dependencies);
        }

        foreach (var (id, proposal) in EPaxosJournal.ReadProposals(store))
        {
            SetProposal(
                Find(id) ?? throw new JournalException($"instance {id} has a proposal and no state in the journal"),
                proposal);
        }

        _columns.ForEach(static column => column.Advance());
    }

    /// <summary>The instances of each owner, sorted by owner.</summary>
    public IReadOnlyList<Column> Columns => _columns;

    /// <summary>The instances on which every new vote depends; see <see cref="Checkpointer"/>.</summary>
    public Frontier Floor { get; private set; }

    /// <summary>The first index that this journal may propose in; zero while that is not known.</summary>
    public long FirstOwn { get; private set; }

    /// <summary>The highest logical clock of all known proposals.</summary>
    public long Clock { get; private set; }

    /// <summary>Each owner's prefix of instances that are committed here or covered by a snapshot.</summary>
    public Frontier Committed => Collect(static column => column.Committed);

    /// <summary>The instances that are known to exist. They include the floor and all committed ones.</summary>
    public Frontier Seen => Collect(static column => column.Seen);

    /// <summary>The prefix in which some instances exist only in a snapshot. It includes <see cref="Cut"/>.</summary>
    public Frontier Gone => Collect(static column => column.Gone);

    /// <summary>The instances that are truncated from the journal. The floor includes them.</summary>
    public Frontier Cut => Collect(static column => column.Cut);

    public Column this[ReplicaId owner]
    {
        get
        {
            var index = 0;
            while (index < _columns.Count && _columns[index].Owner < owner)
            {
                index++;
            }

            if (index == _columns.Count || _columns[index].Owner != owner)
            {
                _columns.Insert(index, new Column(owner));
            }

            return _columns[index];
        }
    }

    public InstanceState? Find(Instance id) => this[id.Owner][id.Index];

    /// <summary>Finds or creates an instance's state; null if it was truncated, or there is no room.</summary>
    public InstanceState? Open(Instance id)
    {
        var column = this[id.Owner];
        var hasRoom = id.Index <= column.Committed + (2 * EPaxosOptions.Window) || column.BytesAhead < MaxBytesAhead;
        return column[id.Index] ?? (id.Index > column.Cut && hasRoom ? column.Add(new InstanceState(id)) : null);
    }

    /// <summary>Whether that owner must stop proposing until some instances are truncated.</summary>
    public bool IsFull(ReplicaId owner) => this[owner].Count >= MaxStates;

    /// <summary>Writes a changed state to the journal.</summary>
    /// <param name="proposal">The proposal to store, if the state has none yet.</param>
    public void Save(InstanceState state, Proposal? proposal = null)
    {
        if (proposal is not null && state.Proposal is null)
        {
            SetProposal(state, proposal);
            _outbox.Write(EPaxosJournal.ProposalOf(state));
        }

        _outbox.Write(EPaxosJournal.StateOf(state));
    }

    /// <summary>Records that these instances exist, which extends <see cref="Seen"/>.</summary>
    public void See(Frontier instances)
    {
        foreach (var last in instances.Lasts)
        {
            this[last.Owner].See(last.Index);
        }
    }

    public void RaiseFloor(Frontier floor)
    {
        if (!Floor.Covers(floor))
        {
            Floor = Floor.Union(floor);
            See(floor);
            SaveBounds();
        }
    }

    public void BeginAt(long firstOwn)
    {
        FirstOwn = firstOwn;
        SaveBounds();
    }

    /// <summary>Truncates these instances, which the floor must cover.</summary>
    public void CutTo(Frontier cut)
    {
        foreach (var last in cut.Lasts)
        {
            var column = this[last.Owner];
            if (last.Index > column.Cut)
            {
                _outbox.Write(EPaxosJournal.Drop(EPaxosJournal.ProposalTable, column.Cut + 1, last));
                _outbox.Write(EPaxosJournal.Drop(EPaxosJournal.StateTable, column.Cut + 1, last));
                column.CutTo(last.Index);
            }
        }

        SaveBounds();
    }

    /// <summary>Builds a frontier from one index of each column.</summary>
    public Frontier Collect(Func<Column, long> last)
    {
        var lasts = _columns.Count <= VoteSet.MaxMembers ? stackalloc Instance[_columns.Count] : new Instance[_columns.Count];
        var count = 0;
        foreach (var column in _columns)
        {
            if (last(column) is > 0 and var index)
            {
                lasts[count++] = new Instance(column.Owner, index);
            }
        }

        return Frontier.Of(lasts[..count]);
    }

    private void SetProposal(InstanceState state, Proposal proposal)
    {
        this[state.Id.Owner].SetProposal(state, proposal);
        Clock = Math.Max(Clock, proposal.Clock);
    }

    private void SaveBounds() => _outbox.Write(EPaxosJournal.Marks(Floor, Cut, FirstOwn));
}
