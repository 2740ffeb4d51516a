using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// A fault that an operator or a test injects into a replica's links: a crash, or dropped, slow or flaky messages. It
/// ends after <see cref="For"/>. With zero or less, it lasts until it is replaced.
/// </summary>
internal abstract record Fault(TimeSpan For);

/// <summary>
/// The replica's roles stop and lose everything that was not synced. Afterwards they restart from the journal.
/// </summary>
internal sealed record CrashFault(TimeSpan For) : Fault(For);

/// <summary>Nothing that this replica sends reaches <paramref name="To"/>.</summary>
internal sealed record DropFault(ReplicaId To, TimeSpan For) : Fault(For);

/// <summary>
/// Delays every message that this replica sends to <paramref name="To"/> by <paramref name="Delay"/>.
/// </summary>
internal sealed record SlowFault(ReplicaId To, TimeSpan Delay, TimeSpan For) : Fault(For);

/// <summary>
/// Each message that this replica sends to <paramref name="To"/> is lost with this probability (0 to 1).
/// </summary>
internal sealed record FlakyFault(ReplicaId To, double Probability, TimeSpan For) : Fault(For);

/// <summary>A message that changes or uses the loss and delay that are injected into the links.</summary>
internal interface IFaultMessage;

/// <summary>Asks the replica to inject a fault; answered with <see cref="FaultInjected"/>.</summary>
internal sealed record InjectFault(Fault Fault) : IAdminMessage, IFaultMessage;

/// <summary>Confirms that the fault is in effect.</summary>
internal sealed record FaultInjected(Fault Fault) : IControlMessage;
