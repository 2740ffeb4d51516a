using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Replicas;

/// <summary>
/// A protocol whose cluster can begin with an <see cref="InitialState"/>. Every founder stores that state as if slot 1
/// had been decided and executed everywhere, and its votes deleted.
/// </summary>
internal interface IInstallsState
{
    /// <summary>Null if this protocol has no log into which a state could be installed.</summary>
    StateLayout? Layout { get; }

    /// <summary>Converts one part. The result must be the same on every founder.</summary>
    /// <param name="quorums">The quorums of the first epoch.</param>
    /// <exception cref="Wire.WireFormatException">The part is malformed.</exception>
    IEnumerable<JournalWrite> Install(InitialState state, long number, ReadOnlyMemory<byte> part, KeyQuorums quorums);

    /// <summary>Null if the protocol cannot begin with a state. Only an epoch with a level can name one.</summary>
    static IInstallsState? Of(IProtocol? protocol) =>
        protocol is { Promises.HasLevels: true } and IInstallsState { Layout: not null } installer ? installer : null;
}
