using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Executes committed instances in dependency order (see EPaxosMessages.cs). It finds strongly connected components
/// (Tarjan 1972, without recursion), and sorts each by clock and ID. If two instances depend on each other, the earlier
/// one's edge is pruned, which keeps components small under skew. That rule reads only the two commits, so all replicas
/// prune the same edges.
/// </summary>
/// <param name="executed">The executed instances, to which this class adds.</param>
/// <param name="machine">The state machine that decides which commands conflict.</param>
/// <param name="execute">Called for each instance in execution order.</param>
internal sealed class ExecutionGraph(ExecutedSet executed, IStateMachine machine, Action<Execute> execute)
{
    private readonly Dictionary<ReplicaId, Owner> _owners = [];
    private readonly PriorityQueue<Node, (long, Instance)> _roots = new();
    private readonly Stack<Node> _path = new();
    private readonly List<Node> _visited = [];

    public ExecutedSet Executed => executed;

    /// <summary>The number of committed instances that wait for dependencies.</summary>
    public int Pending { get; private set; }

    /// <summary>Adds a commit, and executes every component that is ready. A duplicate is ignored.</summary>
    public void Add(Execute commit)
    {
        var (owner, node) = (OwnerOf(commit.Instance.Owner), new Node(commit));
        if (executed.Contains(commit.Instance) || !owner.Nodes.TryAdd(commit.Instance.Index, node))
        {
            return;
        }

        Pending++;
        _roots.Enqueue(node, node.Priority);
        Advance(owner);
        while (_roots.TryDequeue(out var root, out _))
        {
            if (!root.IsDone && Search(root) is { } missing)
            {
                OwnerOf(missing.Owner).Blocked.Enqueue(root, missing.Index);
            }
        }
    }

    private Owner OwnerOf(ReplicaId id)
    {
        if (!_owners.TryGetValue(id, out var owner))
        {
            owner = _owners[id] = new Owner(id) { CommittedTo = executed.Prefix[id] };
        }

        return owner;
    }

    private void Advance(Owner owner)
    {
        while (owner.Nodes.ContainsKey(owner.CommittedTo + 1)
            || executed.Contains(new Instance(owner.Id, owner.CommittedTo + 1)))
        {
            owner.CommittedTo++;
        }

        while (owner.Blocked.TryPeek(out var blocked, out var index) && index <= owner.CommittedTo)
        {
            _roots.Enqueue(owner.Blocked.Dequeue(), blocked.Priority);
        }
    }

    /// <returns>Null if the root was executed; otherwise the end of a prefix that must be committed first.</returns>
    private Instance? Search(Node root)
    {
        var missing = Visit(root);
        while (missing is null && _path.TryPeek(out var node))
        {
            if (node.NextEdge == node.Edges!.Count)
            {
                Leave(_path.Pop());
            }
            else if (node.Edges[node.NextEdge++] is { IsDone: false } next)
            {
                missing = next.StackIndex < 0 ? Visit(next) : null;
                node.LowLink = Math.Min(node.LowLink, next.StackIndex);
            }
        }

        foreach (var node in _visited)
        {
            (node.StackIndex, node.Missing) = (-1, missing);
        }

        _visited.Clear();
        _path.Clear();
        return missing;
    }

    private Instance? Visit(Node node)
    {
        if (node.Missing is { } missing && !IsPrefixCommitted(missing))
        {
            return missing;
        }

        foreach (var last in node.Commit.Dependencies.Lasts)
        {
            if (!IsPrefixCommitted(last))
            {
                return last;
            }
        }

        node.Edges ??= EdgesOf(node);
        (node.StackIndex, node.LowLink, node.NextEdge) = (_visited.Count, _visited.Count, 0);
        _visited.Add(node);
        _path.Push(node);
        return null;
    }

    private bool IsPrefixCommitted(Instance last) => last.Index <= OwnerOf(last.Owner).CommittedTo;

    private List<Node> EdgesOf(Node node)
    {
        var edges = new List<Node>();
        foreach (var last in node.Commit.Dependencies.Lasts)
        {
            var nodes = OwnerOf(last.Owner).Nodes;
            if (nodes.Count == 0)
            {
                continue;
            }

            foreach (var (index, other) in nodes)
            {
                if (index > last.Index)
                {
                    break;
                }

                var isPruned = other.Order.CompareTo(node.Order) >= 0 && other.Commit.Dependencies.Contains(node.Commit.Instance);
                if (!isPruned && other.Commit.Proposal is { } theirs && node.Commit.Proposal?.Conflicts(theirs, machine) == true)
                {
                    edges.Add(other);
                }
            }
        }

        return edges;
    }

    private void Leave(Node node)
    {
        if (node.LowLink < node.StackIndex)
        {
            _path.Peek().LowLink = Math.Min(_path.Peek().LowLink, node.LowLink);
            return;
        }

        var component = _visited[node.StackIndex..];
        _visited.RemoveRange(node.StackIndex, component.Count);
        component.Sort(static (one, other) => one.Order.CompareTo(other.Order));
        foreach (var member in component)
        {
            if (executed.Contains(member.Commit.Instance))
            {
                throw new InvariantException("an instance executes once", $"{member.Commit.Instance} would again");
            }

            (member.IsDone, member.Edges) = (true, null);
            OwnerOf(member.Commit.Instance.Owner).Nodes.Remove(member.Commit.Instance.Index);
            executed.Add(member.Commit.Instance);
            Pending--;
            execute(member.Commit);
        }
    }

    private sealed class Owner(ReplicaId id)
    {
        public ReplicaId Id { get; } = id;

        /// <summary>The owner's instances that are committed but not executed, by index.</summary>
        public SortedDictionary<long, Node> Nodes { get; } = [];

        /// <summary>All instances up to this index are committed.</summary>
        public long CommittedTo { get; set; }

        /// <summary>Nodes of any owner, by the index that <see cref="CommittedTo"/> must reach for them.</summary>
        public PriorityQueue<Node, long> Blocked { get; } = new();
    }

    private sealed class Node(Execute commit)
    {
        public Execute Commit { get; } = commit;

        public (long Clock, Instance Id) Order { get; } = (commit.Proposal?.Clock ?? 0, commit.Instance);

        /// <summary>
        /// The search priority: instances with the fewest dependencies come first. One with a low clock may depend on a
        /// whole backlog, and a search from there would compare all pairs in it.
        /// </summary>
        public (long Dependencies, Instance Id) Priority { get; } = (commit.Dependencies.Count, commit.Instance);

        /// <summary>Null until all its dependencies are committed.</summary>
        public List<Node>? Edges { get; set; }

        /// <summary>The uncommitted dependency that stopped the last search through this node.</summary>
        public Instance? Missing { get; set; }

        /// <summary>Tarjan's index: the position on the stack of visited nodes, or -1 if it is not there.</summary>
        public int StackIndex { get; set; } = -1;

        /// <summary>Tarjan's lowlink: the lowest position that the node is known to reach.</summary>
        public int LowLink { get; set; }

        public int NextEdge { get; set; }

        public bool IsDone { get; set; }
    }
}
