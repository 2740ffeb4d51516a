namespace Paxi.Processes.Tests.Robustness;

/// <summary>The clients lose their network for so long that replicas close connections with replies pending.</summary>
internal sealed class ClientOutage() : ClusterEvent("disconnect the clients")
{
    public override async Task BeginAsync(Round round)
    {
        if (round.Sandbox.Network.Router is not { } router)
        {
            round.Sandbox.Log("skipped, because it needs network namespaces");
            return;
        }

        router.Cut(Drops);
        await Task.Delay(NetworkFault.ConnectionTimeout);
        router.Heal(Drops);
    }

    private static bool Drops(string from, string to) => from == Router.Clients || to == Router.Clients;
}
