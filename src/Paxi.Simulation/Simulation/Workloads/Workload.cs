using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The load that the clients of a simulation run generate: the number of operations, their mix and their pace. It is
/// sampled from the run's seed. It uses few keys, to cause many conflicts, and every kind of command that the protocol
/// offers.
/// </summary>
public sealed record Workload
{
    /// <summary>How many operations all clients together begin.</summary>
    public required int Operations { get; init; }

    /// <summary>Sequential clients, each with at most one outstanding operation.</summary>
    public required int Clients { get; init; }

    /// <summary>
    /// The number of client actors. Clients that share one also share its session and its requests' batches.
    /// </summary>
    public required int Actors { get; init; }

    public required int Keys { get; init; }

    /// <summary>
    /// The percentage of operations that are reads. The rest are sets, deletes, compare-and-sets and transactions.
    /// </summary>
    public required int Reads { get; init; }

    public required int Deletes { get; init; }

    /// <summary>The percentage of operations that are compare-and-sets.</summary>
    public required int Swaps { get; init; }

    public required int Transactions { get; init; }

    /// <summary>The largest number of commands in a transaction. The smallest is two.</summary>
    public int MostParts { get; init; } = 3;

    /// <summary>One in this many values has between 0.5 and 1 MiB; 0 for none.</summary>
    public int LargestEvery { get; init; }

    /// <summary>Each read uses one of these modes at random.</summary>
    public required ImmutableArray<ReadMode> ReadModes { get; init; }

    /// <summary>The mean pause of a client between two operations. Pauses are exponentially distributed.</summary>
    public required TimeSpan Think { get; init; }

    /// <summary>The percentage of operations that follow without a pause.</summary>
    public required int Bursts { get; init; }

    /// <summary>
    /// The percentage of elections after which an idle client immediately sends several operations. The stale state of
    /// an old or a new leader is visible only right after an election.
    /// </summary>
    public required int Wakes { get; init; }

    /// <summary>The size in bytes up to which a few values are padded.</summary>
    public required int LargeValue { get; init; }

    /// <summary>
    /// The percentage of operations that use the keys assigned to the client's zone. With 0, clients have no preference
    /// among keys or replicas.
    /// </summary>
    public int Locality { get; init; }

    /// <summary>
    /// For protocols that keep concurrent versions of a key (siblings, as in Dynamo): the percentage of operations that
    /// read all siblings, or write with the causal context of their client's last such read.
    /// </summary>
    public int Contexts { get; init; }

    /// <summary>The number of zones among which the keys are divided.</summary>
    public int Zones { get; init; } = 1;

    /// <summary>After this time a client treats the outcome as unknown.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>After this time without a reply, a client sends its command to another replica.</summary>
    public required TimeSpan Retry { get; init; }

    /// <summary>
    /// Generates the commands of a custom state machine, instead of those of the key-value store.
    /// </summary>
    internal Func<Random, Invoke>? CustomCommands { get; init; }

    /// <summary>The parameters of <see cref="WorkloadKind.Store"/> if the protocol has a total order.</summary>
    internal StoreMix? Store { get; init; }

    /// <summary>
    /// Whether three of four clients send each command as the equivalent conditional transaction
    /// (<see cref="AsConditionals"/>). It applies only to protocols without a total order.
    /// </summary>
    internal bool SendsConditionals { get; init; }

    /// <summary>
    /// A copy with the default retry interval. With less than a round trip, each command would be sent to every
    /// replica.
    /// </summary>
    internal Workload OverLongLinks() => this with { Retry = TimeSpan.FromMilliseconds(500) };

    /// <summary>A copy whose values are large enough to saturate a link at times.</summary>
    internal Workload OverLimitedLinks() => this with { LargeValue = 30_000 };

    /// <summary>A copy in which many keys stay deleted until a sweep erases them, and are then used again.</summary>
    internal Workload WithDeadKeys() => this with { Keys = 20 + (2 * Keys), Reads = 25, Deletes = 35 };

    /// <summary>
    /// A copy that tests reads under an owner's lease: clients at different replicas make those replicas steal keys
    /// from each other. With fewer keys, the replicas would be backing off most of the time, and would not steal from
    /// an owner that is cut off.
    /// </summary>
    internal Workload WithLeasedReads() => this with
    {
        Actors = Clients,
        Keys = 30,
        Reads = 50,
        Locality = 0,
        Transactions = Math.Min(Transactions, 8),
        ReadModes = [ReadMode.Leader],
        Bursts = Math.Min(Bursts, 20),
    };

    /// <summary>
    /// A copy that stresses one feature. If its operations are expensive, it has fewer of them in the same time.
    /// </summary>
    internal Workload With(RunFocus focus, SeededRandom random) => focus switch
    {
        RunFocus.Transactions => Fewer(3) with
        {
            Transactions = 40,
            MostParts = 10,
            Reads = Math.Min(Reads, 20),
            Keys = new[] { 5, 10, 13, 30 }[random.Next(4)],
        },
        RunFocus.Restarts => this with { Reads = 20, Keys = Math.Min(Keys, 3), LargeValue = Math.Min(LargeValue, 200) },
        RunFocus.LargeValues =>
            Fewer(5) with { Reads = 20, Keys = Math.Min(Keys, 3), LargestEvery = Math.Max(4, Operations / 70) },
        _ => this,
    };

    /// <summary>A copy with fewer operations and longer pauses, so that it lasts as long.</summary>
    private Workload Fewer(int divisor) =>
        this with { Operations = Math.Max(1, Operations / divisor), Think = Think * divisor };

    internal static Workload Sample(
        SeededRandom random, int operations, int clients, ProtocolPromises promises, int zones = 1)
    {
        T Pick<T>(params T[] values) => values[random.Next(values.Length)];

        // Without bursts, the operations are spread over 30 to 90 % of the period in which faults begin.
        var span = FaultPlan.Horizon * (0.3 + (random.NextDouble() * 0.6));
        var modes = promises.ReadModes.Where(_ => random.Next(3) > 0).ToImmutableArray();
        return new Workload
        {
            Operations = operations,
            Clients = clients,
            Actors = Math.Min(clients, Pick(1, 2, 5, clients, clients)),
            Keys = Pick(1, 2, 3, 5, 8, 13),
            Reads = Pick(20, 40, 60, 80),
            Deletes = Pick(0, 2, 5),
            Swaps = promises.CompareAndSet ? Pick(0, 5, 10) : 0,
            Transactions = promises.Transactions ? Pick(0, 0, 3, 8) : 0,
            ReadModes = modes.IsEmpty ? [promises.ReadModes[0]] : modes,
            Think = span * clients / Math.Max(operations, 1),
            Bursts = Pick(0, 20, 80),
            LargeValue = Pick(0, 0, 200, 3_000),
            Timeout = TimeSpan.FromMilliseconds(Pick(700, 2_000, 5_000)),
            Retry = TimeSpan.FromMilliseconds(Pick(60, 200, 500)),
            Wakes = Pick(0, 30, 100),
            Zones = zones,

            // A separate generator, so that this does not affect the other samples of a seed.
            Locality = promises.Owners && zones > 1 ? new[] { 0, 50, 80, 95 }[random.Fork("locality").Next(4)] : 0,
            Contexts = promises.Siblings ? new[] { 0, 50, 90, 100 }[random.Fork("contexts").Next(4)] : 0,
        };
    }

    private string Mix => Store is not null ? $"{Store}, reads {string.Join('/', ReadModes)}"
        : CustomCommands is not null ? $"of a custom state machine, reads {string.Join('/', ReadModes)}"
        : string.Create(CultureInfo.InvariantCulture,
        $"on {Keys} keys: {Reads} % reads ({string.Join('/', ReadModes)}), {Deletes} % deletes, "
            + $"{Swaps} % compare-and-sets, "
            + $"{Transactions} % transactions{(Transactions > 0 ? $" of up to {MostParts} commands" : "")}");

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"{Operations} operations of {Clients} clients in {Actors} sessions {Mix}; "
        + $"think {Think.TotalMilliseconds:0} ms, bursts {Bursts} %, woken by {Wakes} % of elections, "
        + $"{(SendsConditionals ? "most as conditionals, " : "")}"
        + $"{(Contexts > 0 ? $"{Contexts} % with siblings and contexts, " : "")}"
        + $"timeout {Timeout.TotalMilliseconds:0} ms, retry {Retry.TotalMilliseconds:0} ms"
        + $"{(Locality > 0 ? $", {Locality} % on local keys in {Zones} zones" : "")}"
        + $"{(LargeValue > 0 ? $", values up to {LargeValue} bytes" : "")}"
        + $"{(LargestEvery > 0 ? $", one value of {LargestEvery} up to 1 MiB" : "")}");
}

/// <summary>A client that sends the random commands of a <see cref="Workload"/>, one at a time.</summary>
internal sealed class WorkloadClient : IRunClient
{
    /// <summary>Operations that follow without a pause once an election has woken the client.</summary>
    private const int OperationsAfterElection = 6;

    /// <summary>
    /// A client is woken at most once in this time. Otherwise the first of many elections would use up all of its
    /// operations.
    /// </summary>
    private static readonly TimeSpan s_wakeInterval = TimeSpan.FromSeconds(1);

    private readonly Workload _workload;
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedClient _client;
    private readonly SeededRandom _random;
    private readonly Func<bool> _tryBegin;
    private readonly long _clientNumber;
    private readonly int _zone;
    private readonly Dictionary<string, ReadOnlyMemory<byte>?> _lastSeenValues = [];
    private readonly Dictionary<string, string> _contexts = [];
    private int _valueCount;
    private bool _isIdle;
    private int _latestTimer;
    private int _operationsWithoutPause;
    private TimeSpan _nextWakeAt;

    /// <param name="tryBegin">Takes one operation from the budget; false if none is left.</param>
    /// <param name="zone">The zone of the client.</param>
    public WorkloadClient(Workload workload, SimulatedCluster cluster, SimulatedClient client, SeededRandom random,
        long number, Func<bool> tryBegin, int zone = 1)
    {
        _zone = zone;
        (_workload, _cluster, _client, _random, _clientNumber, _tryBegin) =
            (workload, cluster, client, random, number, tryBegin);
        _cluster.Elected += OnElection;
        ScheduleNext(SamplePause(_workload.Think));
    }

    /// <summary>Called with each command and its reply.</summary>
    public Action<Command, Reply>? Ended { get; init; }

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues { get; private set; }

    private void OnElection()
    {
        var now = _cluster.World.Now;
        if (!IsDone && now >= _nextWakeAt && _random.Next(100) < _workload.Wakes)
        {
            (_operationsWithoutPause, _nextWakeAt) = (OperationsAfterElection, now + s_wakeInterval);
            if (_isIdle)
            {
                ScheduleNext(TimeSpan.Zero);
            }
        }
    }

    /// <summary>
    /// Begins the next operation after the pause, unless this is called again first. It uses a timer even for no pause,
    /// so that the client actor finishes its current message.
    /// </summary>
    private void ScheduleNext(TimeSpan pause)
    {
        _isIdle = true;
        var timer = ++_latestTimer;
        _cluster.World.ScheduleOnce(pause, () =>
        {
            if (timer == _latestTimer)
            {
                BeginOperation();
            }
        });
    }

    private void BeginOperation()
    {
        _isIdle = false;
        if (!_tryBegin())
        {
            IsDone = true;
            return;
        }

        var command = _workload.Contexts > 0 && _random.Next(100) < _workload.Contexts
            ? WithContext(NextCommand())
            : NextCommand();
        var conditional = _workload.SendsConditionals && _clientNumber % 4 != 0 ? AsConditionals.Of(command) : null;
        _client.Send(command, conditional, reply => OnReply(command, reply), _clientNumber);
    }

    private void OnReply(Command command, Reply reply)
    {
        Ends[(int)reply.Outcome]++;
        Ended?.Invoke(command, reply);
        if (reply.Outcome == Outcome.Done && command is KeyCommand single)
        {
            _lastSeenValues[single.Key] = command switch
            {
                Set set => set.Value,
                CompareAndSet swap when reply.Swapped => swap.Value,
                Delete => null,
                _ => reply.Value,
            };
        }

        if (command is GetSiblings read && reply.Siblings is { } siblings)
        {
            _contexts[read.Key] = siblings.Context;
        }

        var skipsPause = _random.Next(100) < _workload.Bursts || _operationsWithoutPause > 0;
        _operationsWithoutPause = Math.Max(0, _operationsWithoutPause - 1);
        ScheduleNext(skipsPause ? TimeSpan.Zero : SamplePause(_workload.Think));
    }

    private TimeSpan SamplePause(TimeSpan mean) => mean * -Math.Log(1.0 - _random.NextDouble());

    private Command NextCommand()
    {
        if (_workload.CustomCommands is { } generate)
        {
            return generate(_random) with { Mode = _workload.ReadModes[_random.Next(_workload.ReadModes.Length)] };
        }

        var kind = _random.Next(100);
        if ((kind -= _workload.Reads) < 0)
        {
            return new Get(NextKey()) { Mode = _workload.ReadModes[_random.Next(_workload.ReadModes.Length)] };
        }

        if ((kind -= _workload.Transactions) < 0)
        {
            KeyCommand[] parts =
                [.. Enumerable.Range(0, 2 + _random.Next(_workload.MostParts - 1)).Select(_ => NextTransactionPart())];

            // The client might refuse a transaction with more than one of the largest values, so that one only reads.
            var isTooLarge = parts.Sum(BytesOf) > KeyValueStore.MaxValueBytes * 3 / 2;
            return new Transact([.. parts.Select(part => isTooLarge ? new Get(part.Key) : part)])
            {
                MayApplyInPart = true,
            };
        }

        if ((kind -= _workload.Deletes) < 0)
        {
            return new Delete(NextKey());
        }

        return (kind - _workload.Swaps) < 0 ? NextCompareAndSet() : new Set(NextKey(), NextValue());
    }

    private static int BytesOf(KeyCommand part) => part switch
    {
        Set set => set.Value.Length,
        CompareAndSet swap => swap.Value.Length + (swap.Expected?.Length ?? 0),
        _ => 0,
    };

    private Command WithContext(Command command) => command switch
    {
        Get get => new GetSiblings(get.Key) { Mode = get.Mode },
        Set set => new SetAfter(set.Key, set.Value, _contexts.GetValueOrDefault(set.Key, "")),
        Delete delete => new DeleteAfter(delete.Key, _contexts.GetValueOrDefault(delete.Key, "")),
        _ => command,
    };

    private KeyCommand NextTransactionPart() => _random.Next(5) switch
    {
        0 or 1 => new Get(NextKey()),
        2 => NextCompareAndSet(),
        3 when _workload.Deletes > 0 => new Delete(NextKey()),
        _ => new Set(NextKey(), NextValue()),
    };

    /// <summary>Expects the value that this client saw last, so that the command often succeeds.</summary>
    private CompareAndSet NextCompareAndSet()
    {
        var key = NextKey();
        return new CompareAndSet(key, _lastSeenValues.GetValueOrDefault(key), NextValue());
    }

    private string NextKey()
    {
        var key = _random.Next(_workload.Keys);
        if (_workload.Locality > 0 && _random.Next(100) < _workload.Locality)
        {
            // Keys are assigned to zones in rotation. With fewer keys than zones, several zones share a key.
            var (zone, zones) = (_zone - 1, _workload.Zones);
            key = zone < _workload.Keys
                ? zone + (zones * (key % ((_workload.Keys - zone + zones - 1) / zones)))
                : zone % _workload.Keys;
        }

        return string.Create(CultureInfo.InvariantCulture, $"k{key}");
    }

    /// <summary>A unique value, made of the client's number and a counter.</summary>
    private ReadOnlyMemory<byte> NextValue()
    {
        var text = string.Create(CultureInfo.InvariantCulture, $"{_clientNumber}.{++_valueCount}");
        if (_workload.LargestEvery > 0 && _random.Next(_workload.LargestEvery) == 0)
        {
            LargestValues++;
            return Encoding.UTF8.GetBytes(
                text.PadRight(KeyValueStore.MaxValueBytes - _random.Next(KeyValueStore.MaxValueBytes / 2), '-'));
        }

        return Encoding.UTF8.GetBytes(_workload.LargeValue > 0 && _random.Next(4) == 0
            ? text.PadRight(_random.Next(_workload.LargeValue), '-')
            : text);
    }
}
