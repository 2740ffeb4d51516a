using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Checks;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The state shared by the clients that test revisions, leases and watches where each key has its own log.
/// </summary>
/// <param name="TryBeginOperation">Takes one operation from the budget; false if none is left.</param>
/// <param name="BeginsAt">
/// Until then, the clients send only plain commands such as <see cref="Set"/>, so some keys have no revision yet.
/// </param>
internal sealed record KeyStoreContext(
    Workload Workload, SimulatedCluster Cluster, Func<bool> TryBeginOperation, TimeSpan BeginsAt)
{
    public KeyRevisionCheck Revisions { get; } = new();

    public KeyExpiryCheck Expiry { get; } = new();
}

/// <summary>
/// A sequential client that tests the revisions of keys that each have their own log. It reads and writes a few keys
/// with both plain and revision-aware commands, and passes each revision that it sees to
/// <see cref="KeyRevisionCheck"/>.
/// </summary>
internal sealed class KeyRevisionClient(
    KeyStoreContext context, SimulatedClient client, SeededRandom random, int number) : IRunClient
{
    private const int KeyCount = 3;

    private readonly Dictionary<string, (long Revision, ReadOnlyMemory<byte>? Value)> _lastSeen = [];
    private int _valueCount;

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    private KeyRevisionCheck Check => context.Revisions;

    /// <summary>Sends the next command after an exponentially distributed pause.</summary>
    public void Continue() => context.Cluster.World.ScheduleOnce(
        context.Workload.Think * -Math.Log(1.0 - random.NextDouble()) / 2, Begin);

    private static string KeyName(int key) => string.Create(CultureInfo.InvariantCulture, $"rev{key % KeyCount}");

    private void Begin()
    {
        IsDone = !context.TryBeginOperation();
        if (IsDone)
        {
            return;
        }

        var first = random.Next(KeyCount);
        var (key, otherKey) = (KeyName(first), KeyName(first + 1));
        var command = context.Cluster.World.Now < context.BeginsAt || random.Next(3) == 0
            ? NextPlainCommand(key, otherKey)
            : NextRevisionCommand(key, otherKey);

        // Earlier replies give a lower bound on each key's revision. A read that may be stale is exempt from it.
        var minRevisions =
            new Dictionary<string, long> { [key] = Check.FloorOf(key), [otherKey] = Check.FloorOf(otherKey) };
        client.SendOutsideHistory(command, reply =>
        {
            Ends[(int)reply.Outcome]++;
            if (reply.Outcome == Outcome.Done)
            {
                CheckReply(command, reply, command.Mode == ReadMode.Any ? [] : minRevisions);
            }

            Continue();
        });
    }

    private Command NextPlainCommand(string key, string otherKey) => random.Next(6) switch
    {
        0 or 1 => new Delete(key),
        2 => new CompareAndSet(key, _lastSeen.GetValueOrDefault(key).Value, NextValue()),
        3 => new Transact([new Set(key, NextValue()), new Delete(otherKey)]),
        _ => new Set(key, NextValue()),
    };

    private Command NextRevisionCommand(string key, string otherKey) => random.Next(8) switch
    {
        0 => new Put(key, NextValue()),
        1 => new DeleteRange(KeyRange.Of(key)),
        2 or 3 => new Conditional([UnchangedSinceSeen(key)], [new Put(key, NextValue())], [Read(key)]),
        4 => new Conditional(
            [UnchangedSinceSeen(key)], [new Put(key, NextValue()), Read(key), Read(otherKey)], [Read(otherKey)]),
        5 => Read(key) with { Mode = ReadMode.Any },
        _ => Read(key) with { Mode = ReadMode.Log },
    };

    private static Scan Read(string key) => new(KeyRange.Of(key));

    private Condition UnchangedSinceSeen(string key) =>
        Condition.ModifiedAt(key, _lastSeen.GetValueOrDefault(key) is { Value: not null } seen ? seen.Revision : 0);

    private ReadOnlyMemory<byte> NextValue() =>
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"r{number}.{++_valueCount}"));

    private void CheckReply(Command command, Reply reply, Dictionary<string, long> minRevisions)
    {
        switch (command)
        {
            case Transact transaction:
                foreach (var (part, answer) in transaction.Commands.Zip(reply.Parts!))
                {
                    CheckReply(part, answer, minRevisions);
                }

                break;
            case KeyCommand plain when plain is Set || reply.Swapped || (plain is Delete && reply.Value is not null):
                Check.Wrote(plain.Key, minRevisions[plain.Key]);
                break;
            case StoreOperation operation:
                CheckReply(operation, reply.Store!, minRevisions);
                break;
        }
    }

    private void CheckReply(StoreOperation operation, StoreResult result, Dictionary<string, long> minRevisions)
    {
        switch (operation, result)
        {
            case (Put put, { Revision: > 0 }):
                RecordRevision(put.Key, result.Revision, put.Value, minRevisions[put.Key] + 1);
                break;
            case (DeleteRange delete, DeleteResult deleted):
                var name = delete.Range.ToString();
                RecordRevision(name, result.Revision, null, minRevisions[name] + deleted.Deleted);
                break;
            case (Scan, ScanResult { Entries: [var entry] }):
                RecordRevision(entry.Key, entry.ModRevision, entry.Value, minRevisions.GetValueOrDefault(entry.Key));
                break;
            case (Scan scan, { Revision: > 0 }):
                RecordRevision(
                    scan.Range.ToString(), result.Revision, null,
                    minRevisions.GetValueOrDefault(scan.Range.ToString()));
                break;
            case (Conditional conditional, ConditionalResult parts):
                if (parts.Succeeded && conditional.When is [{ Number: > 0 } condition])
                {
                    Check.Replaced(
                        condition.Range.ToString(), condition.Number, minRevisions[condition.Range.ToString()]);
                    context.Cluster.Coverage["conditions on a key's revision that held"]++;
                }

                var branch = parts.Succeeded ? conditional.Then : conditional.Else;
                foreach (var (part, answer) in branch.Zip(parts.Results))
                {
                    CheckReply(part, answer, minRevisions);
                }

                break;
        }
    }

    private void RecordRevision(string key, long revision, ReadOnlyMemory<byte>? value, long minRevision)
    {
        revision = Math.Max(revision, 0);
        _lastSeen[key] = (revision, value);
        Check.Saw(key, revision, HistoryCommands.Text(value), minRevision);
        context.Cluster.Coverage["revisions of keys seen"] += revision > 0 ? 1 : 0;
    }
}
