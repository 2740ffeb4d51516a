using System.Runtime.CompilerServices;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>Finds the one <see cref="StoreClient"/> of any <see cref="IPaxiClient"/>.</summary>
internal static class StoreClients
{
    private static readonly ConditionalWeakTable<IPaxiClient, StoreClient> ByClient = [];

    extension(StoreClient)
    {
        /// <param name="time">The clock, or null for the system's. Only the first call for a client uses it.</param>
        public static StoreClient Of(IPaxiClient client, TimeProvider? time = null) => client is PaxiClient own
            ? own.Store
            : ByClient.GetOrAdd(
                client, static (client, time) => new StoreClient(client.SendAsync, time), time ?? MachineTime.Instance);
    }
}
