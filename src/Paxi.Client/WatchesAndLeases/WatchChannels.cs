using Paxi.Actors.Store;
using Paxi.Core.Commands;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>
/// Assigns the watches of a client that are up to date to <see cref="WatchChannel"/>s. Watches of the same range
/// share a channel, and a channel runs only while it has watches.
/// </summary>
internal sealed class WatchChannels(StoreClient store)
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

    /// <summary>Whether each key has its own log. It is set before the first such watch is added.</summary>
    public bool IsPerKey { get; set; }

    public WatchBounds Bounds { get; } = new();

    public void Add(Watch watch)
    {
        lock (_gate)
        {
            var key = KeyOf(watch);
            if (!_byRange.TryGetValue(key, out var members))
            {
                _byRange[key] = members = WithRoom(key.Kind);
                members.Watches[watch.Range] = [];
                members.Bytes += watch.Range.Start.Length + watch.Range.End.Length;
            }

            members.Watches[watch.Range].Add(watch);
            members.Group = null;
            members.Channel.Renew();
        }
    }

    public void Remove(Watch watch)
    {
        lock (_gate)
        {
            var key = KeyOf(watch);
            if (!_byRange.TryGetValue(key, out var members) || !members.Watches[watch.Range].Remove(watch))
            {
                return;
            }

            members.Group = null;
            if (members.Watches[watch.Range].Count == 0)
            {
                _byRange.Remove(key);
                members.Watches.Remove(watch.Range);
                members.Bytes -= watch.Range.Start.Length + watch.Range.End.Length;
            }

            if (members.Watches.Count == 0)
            {
                _channels.Remove(members);
                members.Channel.Stop();
            }
        }
    }

    /// <summary>Makes the watch's channel read up to the store's current revision without delay.</summary>
    public void CatchUp(Watch watch)
    {
        lock (_gate)
        {
            _byRange.GetValueOrDefault(KeyOf(watch))?.Channel.CatchUp();
        }
    }

    private static (KeyRange Range, ChannelKind Kind) KeyOf(Watch watch) =>
        (watch.Range, new ChannelKind(watch.WantsPrevious, watch.IsPinned, watch.IsCutOff));

    private Members WithRoom(ChannelKind kind)
    {
        var members = _channels.Find(members => members.Kind == kind
            && members.Watches.Count < MaxRanges && members.Bytes <= MaxRangeBytes);
        if (members is null)
        {
            _channels.Add(members = new Members(kind));
            members.Channel = new WatchChannel(
                store, _lastNumber = (_lastNumber % int.MaxValue) + 1, kind, () => GroupOf(members));
            StoreClient.Detach(members.Channel.RunAsync);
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

        public Dictionary<KeyRange, HashSet<Watch>> Watches { get; } = [];

        /// <summary>The total size of the ranges' bounds.</summary>
        public int Bytes { get; set; }

        public WatchChannel Channel { get; set; } = null!;

        /// <summary>A copy of <see cref="Watches"/>; null after they have changed.</summary>
        public WatchGroup? Group { get; set; }
    }
}
