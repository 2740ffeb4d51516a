namespace Paxi.Actors.Store;

/// <summary>
/// Assigns the watches of a client that are up to date to <see cref="WatchChannel"/>s. Watches of the same range
/// share a channel, and a channel runs only while it has watches.
/// </summary>
internal sealed class WatchChannels(StoreClientBase store)
{
    /// <summary>One range of each read is reserved to encode the <see cref="WatchHold"/>.</summary>
    public const int MaxRanges = StoreLimits.WatchedRanges - 1;

    private const int MaxRangeBytes = 256 << 10;

    /// <summary>A watch takes this lock while holding its own, so no watch may be called under it.</summary>
    private readonly Lock _gate = new();
    private readonly Dictionary<(KeyRange Range, ChannelKind Kind), Members> _byRange = [];
    private readonly List<Members> _channels = [];
    private int _lastNumber;

    public int Count => _channels.Count;

    public void Add(IChannelMember watch, KeyRange range, ChannelKind kind)
    {
        lock (_gate)
        {
            if (!_byRange.TryGetValue((range, kind), out var members))
            {
                _byRange[(range, kind)] = members = FindOrStartChannel(kind);
                members.Watches[range] = [];
                members.Bytes += range.Start.Length + range.End.Length;
            }

            members.Watches[range].Add(watch);
            members.Group = null;
            members.Channel.ReplaceRead();
        }
    }

    public void Remove(IChannelMember watch, KeyRange range, ChannelKind kind)
    {
        lock (_gate)
        {
            if (!_byRange.TryGetValue((range, kind), out var members) || !members.Watches[range].Remove(watch))
            {
                return;
            }

            members.Group = null;
            if (members.Watches[range].Count == 0)
            {
                _byRange.Remove((range, kind));
                members.Watches.Remove(range);
                members.Bytes -= range.Start.Length + range.End.Length;
            }

            if (members.Watches.Count == 0)
            {
                _channels.Remove(members);
                members.Channel.Stop();
            }
        }
    }

    /// <summary>Makes the range's channel read up to the store's current revision without delay.</summary>
    public void CatchUp(KeyRange range, ChannelKind kind)
    {
        lock (_gate)
        {
            _byRange.GetValueOrDefault((range, kind))?.Channel.CatchUp();
        }
    }

    private Members FindOrStartChannel(ChannelKind kind)
    {
        var members = _channels.Find(members => members.Kind == kind
            && members.Watches.Count < MaxRanges && members.Bytes <= MaxRangeBytes);
        if (members is null)
        {
            _channels.Add(members = new Members(kind));
            _lastNumber = (_lastNumber % int.MaxValue) + 1;
            members.Channel = new WatchChannel(store, _lastNumber, kind, () => GroupOf(members), () => Count);
            store.Runtime.Detach(members.Channel.RunAsync);
        }

        return members;
    }

    private WatchGroup GroupOf(Members members)
    {
        lock (_gate)
        {
            return members.Group ??= new WatchGroup(members.Watches, members.Kind.WantsPrevious);
        }
    }

    private sealed class Members(ChannelKind kind)
    {
        public ChannelKind Kind => kind;

        public Dictionary<KeyRange, HashSet<IChannelMember>> Watches { get; } = [];

        /// <summary>The total size of the ranges' bounds.</summary>
        public int Bytes { get; set; }

        public WatchChannel Channel { get; set; } = null!;

        /// <summary>A copy of <see cref="Watches"/>; null after they have changed.</summary>
        public WatchGroup? Group { get; set; }
    }
}
