using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The operations on the states of objects that only transactions need.</summary>
internal static class TransactionStates
{
    extension(ObjectStates states)
    {
        /// <summary>Copies the object's state, so that a temporary change can be undone.</summary>
        public ReadOnlyMemory<byte> CopyOf(ObjectKey key)
        {
            var writer = new WireWriter();
            states.WriteObject(key, writer.Buffer);
            return writer.WrittenMemory;
        }

        public void ApplyChanges(ObjectKey key, Share share)
        {
            foreach (var change in share.States)
            {
                states.ApplyChange(key, change);
            }
        }
    }
}
