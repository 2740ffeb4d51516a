using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Combines transactions on the same objects into groups, each of which needs only one round. Transactions
/// wait here for the objects of running groups, in the order of their arrival, and reserve nothing meanwhile. Those
/// that share objects leave as one group, when all their objects are free.
/// </summary>
/// <remarks>
/// The first waiting transaction is never overtaken by a new group, so each one begins after finitely many groups. A
/// later one passes a waiting one only by joining a group that takes the common objects anyway.
/// </remarks>
internal sealed class TransactionQueue
{
    /// <summary>A single transaction may exceed the limits of a group.</summary>
    private const int MaxTransactions = 256;
    private const int MaxObjects = 512;
    private const int MaxNameBytes = 256 << 10;

    private readonly Dictionary<ObjectKey, ClientTransaction> _users = [];

    private readonly WantedObjects _wanted = new();

    /// <summary>The groups that have ended, and whose objects no new group may use yet.</summary>
    private readonly HashSet<Transaction> _kept = [];

    private List<TransactionRequest> _waiting = [];

    public int Count => _waiting.Count;

    /// <summary>Whether <see cref="TakeGroups"/> may find a group.</summary>
    public bool HasChanged { get; private set; }

    public ClientTransaction? UserOf(ObjectKey key) => _users.GetValueOrDefault(key);

    public bool IsWanted(ObjectKey key) => _wanted.Contains(key);

    /// <summary>Returns false if the transaction need not wait.</summary>
    public bool TryAdd(TransactionRequest request)
    {
        if (!Array.Exists(request.Objects, key => _users.ContainsKey(key) || IsWanted(key)))
        {
            return false;
        }

        _waiting.Add(request);
        _wanted.Add(request);
        return true;
    }

    /// <summary>Takes back the transactions of a group that was not executed. They keep their positions.</summary>
    public void Return(TransactionRequest[] requests)
    {
        _waiting = requests is [] ? _waiting : [.. requests.Concat(_waiting).OrderBy(static one => one.Since)];
        Array.ForEach(requests, _wanted.Add);
        HasChanged |= requests.Length > 0;
    }

    public List<TransactionRequest> RemoveBefore(TimeSpan arrival)
    {
        var removed = _waiting.FindAll(request => request.Since < arrival);
        HasChanged |= _waiting.RemoveAll(request => request.Since < arrival) > 0;
        removed.ForEach(_wanted.Remove);
        return removed;
    }

    public void Occupy(ClientTransaction group) => Array.ForEach(group.Objects, key => _users.Add(key, group));

    public void Free(ObjectKey key, Transaction user)
    {
        if (UserOf(key) == user && !_kept.Contains(user))
        {
            _users.Remove(key);
            HasChanged |= IsWanted(key);
        }
    }

    /// <summary>Keeps the group's objects until <see cref="FreeKept"/>, if transactions compete for them.</summary>
    public bool TryKeepOccupied(ClientTransaction group)
    {
        // Even if none waits, the first client of a group to return would begin alone, and delay the others by a round.
        var isContended = group.Requests.Length > 1 || Array.Exists(group.Objects, IsWanted);
        return isContended && _kept.Add(group);
    }

    public void FreeKept(ClientTransaction group)
    {
        _kept.Remove(group);
        Array.ForEach(group.Objects, key => Free(key, group));
    }

    /// <summary>Removes the groups that can begin. They have no objects in common.</summary>
    public List<TransactionRequest[]> TakeGroups()
    {
        var groups = new List<Group>();
        var groupOf = new Dictionary<ObjectKey, Group>();
        var awaited = new HashSet<ObjectKey>();
        var stillWaiting = new List<TransactionRequest>();
        foreach (var request in _waiting)
        {
            var added = Array.FindAll(request.Objects, key => !groupOf.ContainsKey(key));
            var joined = request.Objects.Select(groupOf.GetValueOrDefault).OfType<Group>().Distinct().ToList();
            if (Array.Exists(added, key => _users.ContainsKey(key) || awaited.Contains(key)) || !Fits(joined, added))
            {
                awaited.UnionWith(request.Objects);
                stillWaiting.Add(request);
                continue;
            }

            if (joined.Count == 0)
            {
                joined.Add(new Group());
                groups.Add(joined[0]);
            }

            foreach (var other in joined.Skip(1))
            {
                joined[0].Add(other.Requests, other.Objects, groupOf);
                groups.Remove(other);
            }

            joined[0].Add([request], added, groupOf);
            _wanted.Remove(request);
        }

        (_waiting, HasChanged) = (stillWaiting, false);
        return groups.ConvertAll(static group => group.Requests.ToArray());
    }

    private static bool Fits(List<Group> joined, ObjectKey[] added) => joined.Count == 0
        || (joined.Sum(static group => group.Requests.Count) < MaxTransactions
            && joined.Sum(static group => group.Objects.Count) + added.Length <= MaxObjects
            && joined.Sum(static group => group.NameBytes) + added.Sum(static key => key.Length) <= MaxNameBytes);

    private sealed class Group
    {
        public List<TransactionRequest> Requests { get; } = [];

        public List<ObjectKey> Objects { get; } = [];

        public int NameBytes { get; private set; }

        public void Add(
            List<TransactionRequest> requests, IEnumerable<ObjectKey> objects, Dictionary<ObjectKey, Group> index)
        {
            Requests.AddRange(requests);
            foreach (var key in objects)
            {
                Objects.Add(key);
                NameBytes += key.Length;
                index[key] = this;
            }
        }
    }
}
