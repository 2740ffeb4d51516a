using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Samples.Dispatching;

/// <summary>Runs in every process of a service. The one that is elected takes the jobs out of the queue.</summary>
public sealed class Dispatcher(IPaxiClient paxi, TimeProvider time, string name)
{
    public async Task RunAsync(CancellationToken stopping = default)
    {
        while (!stopping.IsCancellationRequested)
        {
            await using var leadership = await paxi.ElectAsync("dispatcher", name, cancellationToken: stopping);
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping, leadership.Lost);
            try
            {
                await DispatchAsync(leadership, ended.Token);
            }
            catch (OperationCanceledException)
            {
                // The leadership is lost, or the service is stopping.
            }
            catch (PaxiException fault) when (IsTemporary(fault))
            {
                // The next leader tries again. Any other refusal would only repeat itself.
            }
        }
    }

    private static bool IsTemporary(PaxiException fault) =>
        fault is PaxiUnknownOutcomeException or StoreRefusedException { Fault: StoreFault.Compacted }
        || fault.FailureKind is FailureKind.NoQuorum or FailureKind.TimedOut or FailureKind.Unavailable
            or FailureKind.Overloaded;

    private async Task DispatchAsync(ILeadership leadership, CancellationToken ended)
    {
        while (true)
        {
            await foreach (var job in paxi.ScanAsync("queue/", cancellationToken: ended))
            {
                await paxi.TransactIfAsync(
                    when: [leadership.IsHeld, Condition.Present(job.Key)],
                    then: [new DeleteRange(KeyRange.Of(job.Key)), new Put($"taken/{job.Text}", name)],
                    cancellationToken: ended);
            }

            await Task.Delay(TimeSpan.FromSeconds(1), time, ended);
        }
    }
}
