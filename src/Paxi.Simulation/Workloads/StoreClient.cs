using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.StoreRuns;

/// <summary>What the clients of one run have in common.</summary>
/// <param name="MayBegin">Takes one operation from what is left; false when there is none.</param>
internal sealed record StoreScene(Workload Workload, StoreMix Mix, SimulatedCluster Cluster, Func<bool> MayBegin)
{
    public LockCheck Locks { get; } = new();

    /// <summary>The ids of all that were granted; many have ended.</summary>
    public List<long> Leases { get; } = [];
}

/// <summary>
/// One sequential client of the store. What it does is an iterator: each command that it yields is sent after a pause,
/// and the iterator goes on when <see cref="Reply"/> is the answer.
/// </summary>
internal abstract class StoreClient(StoreScene scene, SimulatedClient client, SeededRandom random, long number)
    : IRunClient
{
    /// <summary>The last two are in one order by their UTF-8, and in the other by their UTF-16.</summary>
    private static readonly string[] s_oddKeys = ["k", "k0/a", "k\uFF5E", "k\U0001F600"];

    private readonly Dictionary<string, ReadOnlyMemory<byte>?> _values = [];
    private IEnumerator<Command>? _work;
    private TimeSpan? _pause;
    private int _written;

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    protected StoreScene Scene => scene;

    protected SeededRandom Random => random;

    protected long Number => number;

    protected TimeSpan Now => scene.Cluster.World.Now;

    /// <summary>To the command that was yielded last.</summary>
    protected Reply Reply { get; private set; } = Replies.Unknown("nothing was sent");

    /// <summary>Of <see cref="Reply"/>; null unless the command was done.</summary>
    protected StoreResult? Result => Reply.Outcome == Outcome.Done ? Reply.Store : null;

    /// <summary>The latest that it has heard of.</summary>
    protected long Revision { get; private set; } = 1;

    public static StoreClient Start(StoreScene scene, SimulatedClient client, SeededRandom random, int number)
    {
        StoreClient started = scene.Mix.Roles[(number - 1) % scene.Mix.Roles.Count] switch
        {
            StoreRole.Writer => new Writer(scene, client, random, number),
            StoreRole.Watcher => new Watcher(scene, client, random, number),
            StoreRole.Tenant => new Tenant(scene, client, random, number),
            _ => new Contender(scene, client, random, number),
        };
        started._work = started.Life().GetEnumerator();
        started.GoOn();
        return started;
    }

    /// <summary>One round of its role; it yields at least one command.</summary>
    protected abstract IEnumerable<Command> Round();

    /// <summary>The pause before the next command, instead of a drawn one.</summary>
    protected void Wait(TimeSpan pause) => _pause = pause;

    protected bool Chance(int percent) => random.Next(100) < percent;

    protected T Pick<T>(params IReadOnlyList<T> values) => values[random.Next(values.Count)];

    protected void Count(string what) => scene.Cluster.Coverage[what]++;

    protected ReadMode Mode() => Pick<ReadMode>(scene.Workload.ReadModes);

    /// <summary>A mode that is linearizable.</summary>
    protected ReadMode FreshMode() => Mode() is var mode && mode != ReadMode.Any ? mode : ReadMode.Log;

    protected TimeSpan TimeToLive() =>
        TimeSpan.FromMilliseconds((long)(scene.Mix.TimeToLive.TotalMilliseconds * (0.5 + random.NextDouble())));

    protected string Key() => Chance(20)
        ? Pick(s_oddKeys)
        : string.Create(CultureInfo.InvariantCulture, $"k{random.Next(scene.Workload.Keys)}");

    /// <summary>Of the keys that <see cref="Key"/> draws; some are empty, or end before they start.</summary>
    protected KeyRange Range() => random.Next(6) switch
    {
        0 or 1 => KeyRange.Of(Key()),
        2 => KeyRange.Prefix("k"),
        3 => KeyRange.Prefix(Key()),
        _ => KeyRange.Between(Key(), Chance(50) ? Key() : "l"),
    };

    /// <summary>Also of the keys of leases and locks.</summary>
    protected KeyRange WideRange() => random.Next(6) switch
    {
        0 or 1 => KeyRange.All,
        2 => KeyRange.From(Key()),
        _ => Range(),
    };

    /// <summary>Unique, since it names the client and counts.</summary>
    protected ReadOnlyMemory<byte> Value()
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{number}.{++_written}");
        var large = scene.Workload.LargeValue;
        return Encoding.UTF8.GetBytes(large > 0 && Chance(10) ? text.PadRight(random.Next(large), '-') : text);
    }

    /// <summary>One of the commands that know of no revisions.</summary>
    protected Command Plain() =>
        Chance(15) ? new Transact([.. Enumerable.Range(0, 2 + random.Next(3)).Select(_ => Part())])
            : Part() is var part && part is Get ? part with { Mode = Mode() }
            : part;

    /// <summary>What it saw or wrote there last; null for absent.</summary>
    protected ReadOnlyMemory<byte>? ValueOf(string key) => _values.GetValueOrDefault(key);

    private KeyCommand Part()
    {
        var key = Key();
        return random.Next(8) switch
        {
            0 or 1 => new Get(key),
            2 => new CompareAndSet(key, ValueOf(key), Value()),
            3 => new Delete(key),
            _ => new Set(key, Value()),
        };
    }

    private IEnumerable<Command> Life()
    {
        while (Now < scene.Mix.BeginsAt)
        {
            yield return Plain();
        }

        while (!IsDone)
        {
            foreach (var command in Round())
            {
                yield return command;
            }
        }
    }

    private void GoOn()
    {
        _work!.MoveNext();
        var command = _work.Current;
        var pause = _pause
            ?? (Chance(scene.Workload.Bursts)
                ? TimeSpan.Zero
                : scene.Workload.Think * -Math.Log(1.0 - random.NextDouble()));
        _pause = null;
        scene.Cluster.World.ScheduleOnce(pause, () =>
        {
            IsDone = !scene.MayBegin();
            if (!IsDone)
            {
                client.Send(command, reply => End(command, reply), number);
            }
        });
    }

    private void End(Command command, Reply reply)
    {
        Reply = reply;
        Ends[(int)reply.Outcome]++;
        Revision = Math.Max(Revision, reply.Store?.Revision ?? 0);
        switch (reply.Outcome == Outcome.Done ? command : null)
        {
            case Set set:
                _values[set.Key] = set.Value;
                break;
            case KeyCommand other:
                _values[other.Key] = reply.Value;
                break;
            case GrantLease when reply.Store is LeaseResult lease:
                scene.Leases.Add(lease.Id);
                break;
        }

        GoOn();
    }
}
