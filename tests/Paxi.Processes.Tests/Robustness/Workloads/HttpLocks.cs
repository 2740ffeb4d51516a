using System.Text.Json.Nodes;
using Paxi.TestKit.Simulation;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>An HTTP caller and a .NET client take turns holding one lock. Only the former counts as progress.</summary>
internal sealed class HttpLocks(Round round) : Locks(round, "HTTP locks", "app/http-lock")
{
    private readonly HttpCaller _http = new(round.Cluster);
    private bool _isClientsTurn;
    private Guid _acquisition = Guid.NewGuid();

    protected override IEnumerable<Func<CancellationToken, Task>> Steps => [HoldByClientAsync, HoldByHttpAsync];

    /// <summary>Competes once for each HTTP acquisition, so it cannot starve a caller whose waits time out.</summary>
    private Task HoldByClientAsync(CancellationToken stop) => Interlocked.Exchange(ref _isClientsTurn, false)
        ? HoldAsync(Round.OtherClient, 1, static () => { }, stop)
        : Task.CompletedTask;

    private async Task HoldByHttpAsync(CancellationToken stop)
    {
        var acquired = await _http.SendAsync(
            HttpMethod.Post, $"lock/{LockName}?ttl={TtlSeconds}&wait=6&id={_acquisition}", default, stop);
        if (acquired.Status != 201)
        {
            throw new HttpRequestException(acquired.Body);
        }

        _acquisition = Guid.NewGuid();
        Succeeded();
        Volatile.Write(ref _isClientsTurn, true);
        var held = JsonNode.Parse(acquired.Body)!;
        var handle = ("Paxi-Lock", (string?)held["handle"]);
        var validUntil = Round.Sandbox.Now + TimeSpan.FromSeconds((double)held["valid_for"]!);
        if ((await _http.SendAsync(HttpMethod.Put, $"lock/{LockName}", handle, stop)).Status == 200)
        {
            await RelyOnAsync(
                new LockBelief(LockName, 2, (long)held["fence"]!, () => Round.Sandbox.Now < validUntil), Succeeded);
        }

        if ((await _http.SendAsync(HttpMethod.Delete, $"lock/{LockName}", handle, stop)).Status == 204
            && (await _http.SendAsync(HttpMethod.Put, $"lock/{LockName}", handle, stop)).Status == 200)
        {
            throw new ExpectationException($"A released lock was renewed: {acquired.Body}");
        }
    }
}
