using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// A sequential client whose transactions compete with those of others. It runs etcd's compare-and-swap loop on two
/// shared keys, or writes its own key while a shared guard is present. The guard is set and deleted at random, so a
/// comparison that has failed may succeed for a delayed duplicate of the command.
/// </summary>
internal sealed class CompetingWriter(
    SimulatedCluster cluster, ComparisonCheck check, SimulatedClient client, SeededRandom random, int number)
    : IRunClient
{
    private const int Operations = 24;
    private const string Left = "cas/left", Right = "cas/right", Guard = "cas/guard";

    /// <summary>The key sorts before or after the guard, which decides whose sessions record the outcome.</summary>
    private readonly string _ownKey = $"cas/{(number % 2 == 0 ? "a" : "z")}{number}";
    private string? _lastSeenValue;
    private int _sent;

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    /// <summary>All clients begin their bursts at the same instants, so that their transactions meet.</summary>
    public void Continue()
    {
        var period = FaultPlan.Horizon.Ticks / 6;
        var pause = _sent % 4 == 0 ? period - (cluster.World.Now.Ticks % period) : 0;
        cluster.World.ScheduleOnce(TimeSpan.FromTicks(pause), Begin);
    }

    private static Condition Holds(string key, string? value) =>
        value is null ? Condition.Absent(key) : Condition.Holds(key, value);

    private static Scan Read(string key) => new(KeyRange.Of(key));

    private static string? ValueOf(StoreResult result) =>
        result is ScanResult { Entries: [var entry] } ? Encoding.UTF8.GetString(entry.Value.Span) : null;

    private void Begin()
    {
        IsDone = _sent == Operations || cluster.World.Now > FaultPlan.Horizon;
        if (IsDone)
        {
            return;
        }

        var value = FormattableString.Invariant($"{number}.{++_sent}");
        var bytes = Encoding.UTF8.GetBytes(value);
        switch (random.Next(8))
        {
            case 0:
                Send(random.Next(2) == 0 ? new Set(Guard, bytes) : new Delete(Guard), value, static _ => { });
                break;
            case < 4:
                var guarded = new Conditional(
                    [Condition.Present(Guard)], [Read(_ownKey), new Put(_ownKey, bytes)], [Read(_ownKey)]);
                Send(guarded, value, result => OnGuarded(result, value));
                break;
            default:
                var swap = new Conditional(
                    [Holds(Left, _lastSeenValue), Holds(Right, _lastSeenValue)],
                    [new Put(Left, bytes), new Put(Right, bytes)], [Read(Left), Read(Right)]);
                Send(swap, value, result => OnSwap(result, value));
                break;
        }
    }

    private void Send(Command command, string value, Action<ConditionalResult> done) =>
        client.SendOutsideHistory(command, reply =>
        {
            Ends[(int)reply.Outcome]++;
            if (reply is { Outcome: Outcome.Failed } or { Store: ConditionalResult { Succeeded: false } })
            {
                check.Failed(value);
            }

            if (reply is { Outcome: Outcome.Done, Store: ConditionalResult result })
            {
                cluster.Coverage[$"competing comparisons that {(result.Succeeded ? "held" : "failed")}"]++;
                done(result);
            }

            Continue();
        });

    private void OnGuarded(ConditionalResult result, string value)
    {
        var found = ValueOf(result.Results[0]);
        check.Found(_ownKey, found);
        if (result.Succeeded)
        {
            check.Replaced(_ownKey, found, value);
        }
    }

    private void OnSwap(ConditionalResult result, string value)
    {
        if (result.Succeeded)
        {
            check.Replaced(Left, _lastSeenValue, value);
            _lastSeenValue = value;
            return;
        }

        _lastSeenValue = ValueOf(result.Results[0]);
        check.Found(Left, _lastSeenValue);
        check.FoundTogether(_lastSeenValue, ValueOf(result.Results[1]));
    }
}
