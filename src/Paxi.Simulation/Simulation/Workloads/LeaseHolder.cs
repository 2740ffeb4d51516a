using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>Gets a lease, attaches keys to it, renews it in time or too late, and revokes or abandons it.</summary>
internal sealed class LeaseHolder(StoreContext context, SimulatedClient client, SeededRandom random, long number)
    : StoreClient(context, client, random, number)
{
    protected override IEnumerable<Command> Round()
    {
        // The ID that it chooses is the same each time, so its previous lease may still have it.
        yield return new GrantLease(TimeToLive()) { Id = Happens(25) ? -Number : 0 };
        if (Result is not LeaseResult lease)
        {
            yield break;
        }

        for (var keys = Random.Next(4); keys > 0; keys--)
        {
            var key = Happens(30) ? Key() : string.Create(CultureInfo.InvariantCulture, $"service/{Number}/{keys}");
            yield return new Put(key, Value()) { Lease = lease.Id };
        }

        for (var renewals = Random.Next(5); renewals > 0; renewals--)
        {
            // A late renewal races with the expiry.
            Wait(lease.TimeToLive
                * (Happens(Context.Mix.Stalls / 2) ? 0.9 + (Random.NextDouble() / 2) : Random.NextDouble() / 3));
            yield return new RenewLeases(Happens(20) ? [Pick<long>(Context.Leases), lease.Id] : [lease.Id]);
            if (Result is RenewResult { TimesToLive: [.., { Ticks: 0 }] })
            {
                Count("renewals that came too late");
                yield break;
            }
        }

        yield return Happens(Context.Mix.Stalls)
            ? new GetLease(lease.Id) { WantsKeys = true, Mode = Mode() }
            : new RevokeLease(lease.Id);
    }
}
