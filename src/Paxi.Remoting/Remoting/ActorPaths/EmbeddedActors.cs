using Akka.Actor;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Starts Paxi's actors in an application's actor system, as children of <c>/user/paxi</c>, and forwarders at the top
/// level.
/// </summary>
internal sealed class EmbeddedActors(ActorSystem system)
{
    /// <summary>The name of the parent actor under <c>/user</c>.</summary>
    public const string Name = "paxi";

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(60);

    private readonly Lazy<IActorRef?> _parent = new(() => TryStart(system, Props.Create(() => new Parent()), Name));

    /// <summary>
    /// Starts a child. If the application has its own actor <c>paxi</c>, starts a top-level actor named
    /// <paramref name="topName"/> instead.
    /// </summary>
    /// <exception cref="InvalidActorNameException">That name is taken as well.</exception>
    public IActorRef Start(Props props, string name, string topName) => _parent.Value is { } parent
        ? parent.Ask<IActorRef>(new Child(props, name), s_timeout).GetAwaiter().GetResult()
        : system.ActorOf(props, topName);

    /// <summary>
    /// Starts forwarders for peers that use <c>/user/links</c> and <c>/user/replica</c>, if those names are free.
    /// </summary>
    public void Forward(params IActorRef[] targets)
    {
        if (_parent.Value is null)
        {
            return;
        }

        foreach (var target in targets)
        {
            TryStart(
                system, Props.Create(() => new Forwarder(target)).WithDispatcher(Dispatchers.Roles), target.Path.Name);
        }
    }

    /// <summary>Whether <c>/user/paxi</c> of that system is Paxi's.</summary>
    public static bool HasParent(ExtendedActorSystem system) => TypeOf(system, Name) == typeof(Parent);

    /// <summary>Whether Paxi is embedded in that system and the application uses <c>/user/links</c> itself.</summary>
    public static bool HasTakenLinks(ExtendedActorSystem system) =>
        HasParent(system) && TypeOf(system, ActorNames.Links) is { } type && type != typeof(Forwarder);

    /// <summary>Whether an application has the actor at a path that Paxi's actors have in other systems.</summary>
    /// <param name="path">A child of <c>/user</c> or of <c>/user/paxi</c>, with or without a UID.</param>
    /// <param name="hostsReplica">Whether Paxi has started a replica in that system.</param>
    public static bool IsApplications(ExtendedActorSystem system, string path, bool hostsReplica)
    {
        var hasParent = HasParent(system);
        if (path.StartsWith($"/user/{Name}/", StringComparison.Ordinal))
        {
            return !hasParent;
        }

        var name = path["/user/".Length..].Split('#')[0];
        return hasParent
            ? TypeOf(system, name) != typeof(Forwarder)
            : !hostsReplica || name is not (ActorNames.Links or ActorNames.Replica);
    }

    private static Type? TypeOf(ExtendedActorSystem system, string name) =>
        (system.Guardian.GetChild([name]) as ActorRefWithCell)?.Underlying?.Props?.Type;

    private static IActorRef? TryStart(ActorSystem system, Props props, string name)
    {
        try
        {
            return system.ActorOf(props, name);
        }
        catch (InvalidActorNameException)
        {
            return null;
        }
    }

    private sealed record Child(Props Props, string Name) : INoSerializationVerificationNeeded;

    private sealed class Parent : ReceiveActor
    {
        public Parent() => Receive<Child>(child =>
        {
            try
            {
                Sender.Tell(Context.ActorOf(child.Props, child.Name));
            }
            catch (AkkaException fault)
            {
                // Throwing here would restart this actor and stop its children.
                Sender.Tell(new Status.Failure(fault));
            }
        });
    }

    private sealed class Forwarder(IActorRef target) : UntypedActor
    {
        protected override void OnReceive(object message) => target.Forward(message);
    }
}
