using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>What the clients of one run have in common.</summary>
/// <param name="TryBeginOperation">Takes one operation from the budget; false if none is left.</param>
internal sealed record StoreContext(
    Workload Workload, StoreMix Mix, SimulatedCluster Cluster, Func<bool> TryBeginOperation)
{
    public LockCheck Locks { get; } = new();

    /// <summary>The IDs of all leases that were granted, including those that have expired.</summary>
    public List<long> Leases { get; } = [];
}

/// <summary>
/// One sequential client of the store. Its behavior is an iterator. Each command that it yields is sent after a pause,
/// and the iterator continues once <see cref="Reply"/> holds the reply.
/// </summary>
internal abstract class StoreClient(StoreContext context, SimulatedClient client, SeededRandom random, long number)
    : IRunClient
{
    /// <summary>The last two sort differently in UTF-8 and in UTF-16.</summary>
    private static readonly string[] s_oddKeys = ["k", "k0/a", "k\uFF5E", "k\U0001F600"];

    private readonly Dictionary<string, ReadOnlyMemory<byte>?> _values = [];
    private IEnumerator<Command>? _commands;
    private TimeSpan? _pause;
    private int _valueCount;

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    protected StoreContext Context => context;

    protected SeededRandom Random => random;

    protected long Number => number;

    protected TimeSpan Now => context.Cluster.World.Now;

    /// <summary>The reply to the command that was yielded last.</summary>
    protected Reply Reply { get; private set; } = Replies.Unknown("nothing was sent");

    /// <summary>The result in <see cref="Reply"/>; null unless the command was done.</summary>
    protected StoreResult? Result => Reply.Outcome == Outcome.Done ? Reply.Store : null;

    /// <summary>The highest revision that it has seen.</summary>
    protected long Revision { get; private set; } = 1;

    public static StoreClient Start(StoreContext context, SimulatedClient client, SeededRandom random, int number)
    {
        StoreClient started = context.Mix.Roles[(number - 1) % context.Mix.Roles.Count] switch
        {
            StoreRole.Writer => new Writer(context, client, random, number),
            StoreRole.Watcher => new Watcher(context, client, random, number),
            StoreRole.LeaseHolder => new LeaseHolder(context, client, random, number),
            _ => new Contender(context, client, random, number),
        };
        started._commands = started.Commands().GetEnumerator();
        started.SendNext();
        return started;
    }

    /// <summary>One round of its role; it yields at least one command.</summary>
    protected abstract IEnumerable<Command> Round();

    /// <summary>The pause before the next command, instead of a random one.</summary>
    protected void Wait(TimeSpan pause) => _pause = pause;

    protected bool Happens(int percent) => random.Next(100) < percent;

    protected T Pick<T>(params IReadOnlyList<T> values) => values[random.Next(values.Count)];

    protected void Count(string what) => context.Cluster.Coverage[what]++;

    protected ReadMode Mode() => Pick<ReadMode>(context.Workload.ReadModes);

    /// <summary>A mode that is linearizable.</summary>
    protected ReadMode LinearizableMode() => Mode() is var mode && mode != ReadMode.Any ? mode : ReadMode.Log;

    protected TimeSpan TimeToLive() =>
        TimeSpan.FromMilliseconds((long)(context.Mix.TimeToLive.TotalMilliseconds * (0.5 + random.NextDouble())));

    protected string Key() => Happens(20)
        ? Pick(s_oddKeys)
        : string.Create(CultureInfo.InvariantCulture, $"k{random.Next(context.Workload.Keys)}");

    /// <summary>A range over the keys of <see cref="Key"/>. Some ranges are empty or reversed.</summary>
    protected KeyRange Range() => random.Next(6) switch
    {
        0 or 1 => KeyRange.Of(Key()),
        2 => KeyRange.Prefix("k"),
        3 => KeyRange.Prefix(Key()),
        _ => KeyRange.Between(Key(), Happens(50) ? Key() : "l"),
    };

    /// <summary>A range that may also cover the keys of leases and locks.</summary>
    protected KeyRange WideRange() => random.Next(6) switch
    {
        0 or 1 => KeyRange.All,
        2 => KeyRange.From(Key()),
        _ => Range(),
    };

    /// <summary>A unique value, made of the client's number and a counter.</summary>
    protected ReadOnlyMemory<byte> Value()
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{number}.{++_valueCount}");
        var large = context.Workload.LargeValue;
        return Encoding.UTF8.GetBytes(large > 0 && Happens(10) ? text.PadRight(random.Next(large), '-') : text);
    }

    /// <summary>A plain command, which works without revisions.</summary>
    protected Command Plain() =>
        Happens(15) ? RandomTransaction()
            : RandomKeyCommand() is var part && part is Get ? part with { Mode = Mode() }
            : part;

    /// <summary>The value that it last read or wrote; null if the key was absent.</summary>
    protected ReadOnlyMemory<byte>? ValueOf(string key) => _values.GetValueOrDefault(key);

    private Transact RandomTransaction() =>
        new([.. Enumerable.Range(0, 2 + random.Next(3)).Select(_ => RandomKeyCommand())]) { MayApplyInPart = true };

    private KeyCommand RandomKeyCommand()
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

    private IEnumerable<Command> Commands()
    {
        while (Now < context.Mix.BeginsAt)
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

    private void SendNext()
    {
        _commands!.MoveNext();
        var command = _commands.Current;
        var pause = _pause
            ?? (Happens(context.Workload.Bursts)
                ? TimeSpan.Zero
                : context.Workload.Think * -Math.Log(1.0 - random.NextDouble()));
        _pause = null;
        context.Cluster.World.ScheduleOnce(pause, () =>
        {
            IsDone = !context.TryBeginOperation();
            if (!IsDone)
            {
                client.Send(command, reply => OnReply(command, reply), number);
            }
        });
    }

    private void OnReply(Command command, Reply reply)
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
                context.Leases.Add(lease.Id);
                break;
        }

        SendNext();
    }
}
