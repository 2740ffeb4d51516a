using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>What the clients that use the revisions of single keys have in common.</summary>
/// <param name="TryBeginOperation">Takes one operation from the budget; false if none is left.</param>
/// <param name="BeginsAt">Until then they send only plain commands, so some keys have no revision yet.</param>
internal sealed record KeyStoreContext(
    Workload Workload, SimulatedCluster Cluster, Func<bool> TryBeginOperation, TimeSpan BeginsAt)
{
    public KeyRevisionCheck Revisions { get; } = new();

    public KeyExpiryCheck Expiry { get; } = new();
}

/// <summary>A sequential client that writes a few keys in every way, and reports the revisions that it sees.</summary>
internal sealed class KeyRevisionClient(
    KeyStoreContext context, SimulatedClient client, SeededRandom random, int number) : IRunClient
{
    private const int Keys = 3;

    private readonly Dictionary<string, (long Revision, ReadOnlyMemory<byte>? Value)> _seen = [];
    private int _written;

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    private KeyRevisionCheck Check => context.Revisions;

    /// <summary>Sends the next command after a pause.</summary>
    public void Continue() => context.Cluster.World.ScheduleOnce(
        context.Workload.Think * -Math.Log(1.0 - random.NextDouble()) / 2, Begin);

    private static string Name(int key) => string.Create(CultureInfo.InvariantCulture, $"rev{key % Keys}");

    private void Begin()
    {
        IsDone = !context.TryBeginOperation();
        if (IsDone)
        {
            return;
        }

        var first = random.Next(Keys);
        var (key, other) = (Name(first), Name(first + 1));
        var command = context.Cluster.World.Now < context.BeginsAt || random.Next(3) == 0
            ? Plain(key, other)
            : WithRevisions(key, other);
        var floors = new Dictionary<string, long> { [key] = Check.FloorOf(key), [other] = Check.FloorOf(other) };
        client.SendOutsideHistory(command, reply =>
        {
            Ends[(int)reply.Outcome]++;
            if (reply.Outcome == Outcome.Done)
            {
                Report(command, reply, command.Mode == ReadMode.Any ? [] : floors);
            }

            Continue();
        });
    }

    private Command Plain(string key, string other) => random.Next(6) switch
    {
        0 or 1 => new Delete(key),
        2 => new CompareAndSet(key, _seen.GetValueOrDefault(key).Value, Value()),
        3 => new Transact([new Set(key, Value()), new Delete(other)]),
        _ => new Set(key, Value()),
    };

    private Command WithRevisions(string key, string other) => random.Next(8) switch
    {
        0 => new Put(key, Value()),
        1 => new DeleteRange(KeyRange.Of(key)),
        2 or 3 => new Conditional([Unchanged(key)], [new Put(key, Value())], [Read(key)]),
        4 => new Conditional([Unchanged(key)], [new Put(key, Value()), Read(key), Read(other)], [Read(other)]),
        5 => Read(key) with { Mode = ReadMode.Any },
        _ => Read(key) with { Mode = ReadMode.Log },
    };

    private static Scan Read(string key) => new(KeyRange.Of(key));

    private Condition Unchanged(string key) =>
        Condition.ModifiedAt(key, _seen.GetValueOrDefault(key) is { Value: not null } seen ? seen.Revision : 0);

    private ReadOnlyMemory<byte> Value() =>
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"r{number}.{++_written}"));

    private void Report(Command command, Reply reply, Dictionary<string, long> floors)
    {
        switch (command)
        {
            case Transact transaction:
                foreach (var (part, answer) in transaction.Commands.Zip(reply.Parts!))
                {
                    Report(part, answer, floors);
                }

                break;
            case KeyCommand plain when plain is Set || reply.Swapped || (plain is Delete && reply.Value is not null):
                Check.Wrote(plain.Key, floors[plain.Key]);
                break;
            case StoreOperation operation:
                Report(operation, reply.Store!, floors);
                break;
        }
    }

    private void Report(StoreOperation operation, StoreResult result, Dictionary<string, long> floors)
    {
        switch (operation, result)
        {
            case (Put put, { Revision: > 0 }):
                Saw(put.Key, result.Revision, put.Value, floors[put.Key] + 1);
                break;
            case (DeleteRange delete, DeleteResult deleted):
                var name = delete.Range.ToString();
                Saw(name, result.Revision, null, floors[name] + deleted.Deleted);
                break;
            case (Scan, ScanResult { Entries: [var entry] }):
                Saw(entry.Key, entry.ModRevision, entry.Value, floors.GetValueOrDefault(entry.Key));
                break;
            case (Scan scan, { Revision: > 0 }):
                Saw(scan.Range.ToString(), result.Revision, null, floors.GetValueOrDefault(scan.Range.ToString()));
                break;
            case (Conditional conditional, ConditionalResult parts):
                if (parts.Succeeded && conditional.When is [{ Number: > 0 } condition])
                {
                    Check.Replaced(condition.Range.ToString(), condition.Number, floors[condition.Range.ToString()]);
                    context.Cluster.Coverage["conditions on a key's revision that held"]++;
                }

                var branch = parts.Succeeded ? conditional.Then : conditional.Else;
                foreach (var (part, answer) in branch.Zip(parts.Results))
                {
                    Report(part, answer, floors);
                }

                break;
        }
    }

    private void Saw(string key, long revision, ReadOnlyMemory<byte>? value, long min)
    {
        _seen[key] = (revision, value);
        Check.Saw(key, revision, HistoryCommands.Text(value), min);
        context.Cluster.Coverage["revisions of keys seen"] += revision > 0 ? 1 : 0;
    }
}
