using Microsoft.Extensions.Hosting;

namespace Paxi.Node.Common;

/// <summary>A host lifetime that reacts to no signals.</summary>
internal sealed class NoLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
