using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>Explains why no replica has answered a new client. Only the client actor uses it.</summary>
internal sealed class AddressDiagnosis(AddressProbe probe, ILoggingAdapter log)
{
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(400);

    private readonly HashSet<Address> _reported = [];
    private long _nextProbeAt;

    /// <summary>The likeliest cause, for the errors of commands. Null if every address is right.</summary>
    public string? Error { get; private set; } = $"no answer from {probe.Addresses[0]}";

    /// <summary>Probes all addresses, unless that was just done. The client then gets a <see cref="Result"/>.</summary>
    /// <param name="now">The monotonic time in ticks.</param>
    public void Probe(IActorRef client, long now)
    {
        if (now >= _nextProbeAt)
        {
            _nextProbeAt = long.MaxValue;
            _ = Task.WhenAll(probe.Addresses.Select(probe.FindFaultAsync))
                .PipeTo(client, success: static faults => new Result(faults));
        }
    }

    /// <summary>Logs each wrong name once. Akka.Remote itself logs the addresses that it cannot reach.</summary>
    public void Record(Result result, long now)
    {
        Error = result.Faults.OfType<AddressFault>().MaxBy(static fault => fault.Kind)?.Message;

        // If every address is right, the cluster is only slow, and further probes would add to its load.
        _nextProbeAt = Error is null ? long.MaxValue : now + MinInterval.Ticks;
        foreach (var (address, fault) in probe.Addresses.Zip(result.Faults))
        {
            if (fault is { Kind: not AddressFaultKind.Silent } && _reported.Add(address))
            {
                log.Warning("{0}", fault.Message);
            }
        }
    }

    /// <param name="Faults">One for each address; null where it is right.</param>
    internal sealed record Result(AddressFault?[] Faults) : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        /// <summary>Whether waiting is useless. An address that is only silent may still lead to a replica.</summary>
        public bool AreAllNamesWrong => Faults.All(static fault => fault is { Kind: AddressFaultKind.WrongName });
    }
}
