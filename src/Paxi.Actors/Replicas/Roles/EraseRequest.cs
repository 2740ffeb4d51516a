using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Gateway → <see cref="Role"/>: a client's command, in a protocol with <see cref="ProtocolPromises.ErasesKeys"/>. It
/// is lost if the epoch ends, and the client then repeats it.
/// </summary>
internal sealed record EraseRequest(ulong Session, long Sequence, EraseKeys Command)
    : INoSerializationVerificationNeeded
{
    public const string Role = "sweeper";

    /// <summary>The message with which the gateway answers the client.</summary>
    public Executed Answer(EraseResult result)
    {
        var results = new ResultBlocks(1);
        results.Begin(Session);
        results.Add(Sequence, CommandStatus.Done, EraseKeysCodec.Encode(result));
        return new Executed(0, Ballot.Zero, 0, results.ToBlocks());
    }
}
