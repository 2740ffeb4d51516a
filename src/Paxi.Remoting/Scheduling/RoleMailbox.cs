using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.MessageQueues;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// For <c>mailbox-type = "Paxi.Actors.Scheduling.RoleMailbox, Paxi.Remoting"</c>: counts the bytes that wait in the
/// mailboxes of a system's roles (<see cref="RoleBacklog"/>).
/// </summary>
public sealed class RoleMailbox(Settings settings, Config config) : MailboxType(settings, config)
{
    public override IMessageQueue Create(IActorRef owner, ActorSystem system) => new Queue(RoleBacklog.Of(system));

    private sealed class Queue(RoleBacklog backlog) : IMessageQueue, IUnboundedMessageQueueSemantics
    {
        private readonly ConcurrentQueue<(Envelope Envelope, int Bytes)> _queue = new();

        public bool HasMessages => !_queue.IsEmpty;

        public int Count => _queue.Count;

        public void Enqueue(IActorRef receiver, Envelope envelope)
        {
            var bytes = envelope.Message is IWireMessage message ? message.SizeHint : 0;
            backlog.Add(bytes);
            _queue.Enqueue((envelope, bytes));
        }

        public bool TryDequeue(out Envelope envelope)
        {
            var isThere = _queue.TryDequeue(out var next);
            envelope = next.Envelope;
            backlog.Add(-next.Bytes);
            return isThere;
        }

        public void CleanUp(IActorRef owner, IMessageQueue deadletters)
        {
            while (TryDequeue(out var envelope))
            {
                deadletters.Enqueue(owner, envelope);
            }
        }
    }
}
