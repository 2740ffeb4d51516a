using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// A simulated client of etcd's lock recipe. Each contender writes the key <c>name/lease</c>. The lowest create
/// revision wins, and is the fencing token. The holder attempts fenced writes, even after stalling past its lease.
/// </summary>
internal sealed class Contender(StoreContext context, SimulatedClient client, SeededRandom random, long number)
    : StoreClient(context, client, random, number)
{
    private const int MaxPolls = 12;

    protected override IEnumerable<Command> Round()
    {
        yield return new GrantLease(TimeToLive());
        if (Result is not LeaseResult lease)
        {
            yield break;
        }

        var name = string.Create(CultureInfo.InvariantCulture, $"lock{Random.Next(Context.Mix.Locks)}");
        var key = string.Create(CultureInfo.InvariantCulture, $"{name}/{lease.Id:x}");
        var first = new Scan(KeyRange.Prefix($"{name}/")) { SortBy = EntryField.CreateRevision, Limit = 1 };
        var renewedAt = Now;
        yield return new Conditional(
            [Condition.CreatedAt(key, 0)], [new Put(key, Value()) { Lease = lease.Id }, first], [first]);
        for (var polls = 0; polls < MaxPolls && Holder()?.Key != key; polls++)
        {
            if (Now - renewedAt > lease.TimeToLive / 3)
            {
                renewedAt = Now;
                yield return new RenewLeases([lease.Id]);
                if (Result is RenewResult { TimesToLive: [{ Ticks: 0 }] })
                {
                    yield break;
                }
            }

            Wait(lease.TimeToLive * (Random.NextDouble() / 4));
            yield return first with { Mode = LinearizableMode() };
        }

        if (Holder() is { } own && own.Key == key)
        {
            foreach (var command in Hold(name, own, lease.TimeToLive))
            {
                yield return command;
            }
        }

        yield return Happens(50) ? new RevokeLease(lease.Id) : new DeleteRange(KeyRange.Of(key));
    }

    private StoreEntry? Holder() =>
        (Result is ConditionalResult { Results: [.., var last] } ? last : Result) is ScanResult { Entries: [var entry] }
            ? entry
            : null;

    private IEnumerable<Command> Hold(string name, StoreEntry own, TimeSpan timeToLive)
    {
        Count("locks taken");
        Context.Locks.Holds(name, Number, own.CreateRevision, Result!.Revision);
        var stallsAt = Happens(Context.Mix.Stalls) ? Random.Next(2) : -1;
        for (var write = 0; write < 2; write++)
        {
            if (write == stallsAt)
            {
                Wait(timeToLive * (1 + Random.NextDouble()));
            }

            yield return new Conditional(
                [Condition.CreatedAt(own.Key, own.CreateRevision)], [new Put($"under/{name}", Value())], []);
            switch (Result)
            {
                case ConditionalResult { Succeeded: true } written:
                    Context.Locks.Holds(name, Number, own.CreateRevision, written.Revision);
                    break;
                case ConditionalResult:
                    Count("writes fenced off");
                    yield break;
            }
        }
    }
}
