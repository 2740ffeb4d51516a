using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Epochs;

/// <summary>Checks whether a founder can take an <see cref="InitialState"/>, before it stores the first part.</summary>
internal sealed class InitialStateLimits(ReplicaContext context, EpochOptions options)
{
    /// <returns>Null if it can.</returns>
    public string? FindRefusal(InitialState state)
    {
        var self = context.Self;
        if (state.Layout != options.InitialLayout)
        {
            return $"the protocol or the state machine of {self} cannot begin with the keys of a file";
        }

        if (state.Level > options.SupportedLevel)
        {
            return $"{self} runs an older release than the command; use the paxi of its release";
        }

        if (state.QuotaBytes > context.DefaultQuota)
        {
            return $"the file needs {state.QuotaBytes} bytes with the overhead of its keys, and the quota of {self} is "
                + $"{context.DefaultQuota} bytes; set paxi.store.quota to at least {(state.QuotaBytes >> 20) + 1}m, "
                + "and restart that replica";
        }

        if (state.Length > (context.HeapBytes ?? KeyValueStore.DefaultMaxContentBytes))
        {
            return $"the keys take {state.Length} bytes, which exceeds the memory of {self}";
        }

        // The disk has the parts and the installed state until it has reclaimed the space of the parts.
        return context.DiskBudget.FindShortage(2 * state.Length) is { } shortage ? $"{self}: {shortage}" : null;
    }
}
