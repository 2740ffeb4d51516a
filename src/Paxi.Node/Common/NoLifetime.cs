using Microsoft.Extensions.Hosting;

namespace Paxi.Node.Hosting;

/// <summary>The host listens to nobody.</summary>
internal sealed class NoLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
