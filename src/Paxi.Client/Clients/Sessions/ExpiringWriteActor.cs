using Akka.Actor;

namespace Paxi.Actors.Clients;

/// <summary>A child of the client actor that runs one <see cref="ExpiringWrite"/>, and answers its sender.</summary>
internal sealed class ExpiringWriteActor(ExpiringWrite write, IActorRef asker) : UntypedActor
{
    private Reply? _result;

    public static Props Props(ExpiringWrite write, IActorRef asker) =>
        Akka.Actor.Props.Create(() => new ExpiringWriteActor(write, asker)).WithDeploy(Deploy.Local);

    protected override void PreStart() => Context.Parent.Tell(write.Next);

    protected override void OnReceive(object message)
    {
        if (message is not Reply reply)
        {
            Unhandled(message);
        }
        else if ((_result = write.OnReply(reply)) is null)
        {
            Context.Parent.Tell(write.Next);
        }
        else
        {
            if (write.Cleanup is { } cleanup)
            {
                Context.Parent.Tell(cleanup, ActorRefs.Nobody);
            }

            Context.Stop(Self);
        }
    }

    /// <summary>Also runs when the client stops first. An unknown outcome ends the write in every step.</summary>
    protected override void PostStop() =>
        asker.Tell(
            _result ?? write.OnReply(Replies.Unknown(Replies.Stopped, FailureKind.ClientStopped)), ActorRefs.NoSender);
}
