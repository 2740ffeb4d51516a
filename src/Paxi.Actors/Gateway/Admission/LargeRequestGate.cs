using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Gateway;

/// <summary>Decides which requests count towards the <see cref="LargeRequestBudget"/>, and runs its timer.</summary>
/// <param name="heapBytes">Null if the size of the heap is not known. There is no budget then.</param>
/// <param name="actor">The gateway's actor context.</param>
internal sealed class LargeRequestGate(long? heapBytes, ITransport transport, IWithTimers gateway, IActorContext actor)
{
    private readonly Address _localAddress = actor.Self.Path.Address;

    private readonly LargeRequestBudget? _budget =
        heapBytes is { } heap ? new(heap, actor.System.Clock(), transport.Reply) : null;

    /// <summary>Returns false if the request must be discarded. Its client is told when to send it again.</summary>
    public bool TryAdmit(IncomingBatch batch)
    {
        if (_budget is null || !LargeRequestBudget.IsLarge(batch))
        {
            return true;
        }

        // Only the log mode carries writes.
        if (batch.Mode != ReadMode.Log)
        {
            return true;
        }

        // The budget applies at the gateway that the client has contacted.
        if (batch.Hops > 0 || batch.Origin.Client is not { } client)
        {
            return true;
        }

        // A client in this process is exempt, because a refusal would pause all the HTTP and etcd callers that share
        // it, and their ports have budgets of their own.
        if (client.Path.Address == _localAddress)
        {
            return true;
        }

        if (_budget.TryAdmit(batch, batch.Request, client))
        {
            return true;
        }

        ScheduleTick();
        return false;
    }

    /// <inheritdoc cref="LargeRequestBudget.Release"/>
    public void Release(IClientReply reply) => _budget?.Release(reply);

    public void OnTick()
    {
        _budget?.OnTick();
        ScheduleTick();
    }

    private void ScheduleTick()
    {
        if (_budget is { HasWaiting: true } && !gateway.Timers.IsTimerActive(BudgetTick.Instance))
        {
            gateway.Timers.StartSingleTimer(BudgetTick.Instance, BudgetTick.Instance, LargeRequestBudget.TickInterval);
        }
    }

    /// <summary>The timer message for <see cref="OnTick"/>.</summary>
    public sealed record BudgetTick : INoSerializationVerificationNeeded
    {
        public static readonly BudgetTick Instance = new();
    }
}
