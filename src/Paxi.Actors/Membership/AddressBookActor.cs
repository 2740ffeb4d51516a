using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Membership;

/// <summary>Keeps a node's <see cref="AddressBook"/> up to date, and serves it over Akka.Remote.</summary>
internal sealed class AddressBookActor : ReceiveActor
{
    /// <summary>Its name under <c>/user</c>, or under <c>/user/paxi</c> in an application.</summary>
    public const string Name = ClusterInfo.ActorName;

    /// <summary>Answered with the JSON of a <see cref="ClusterInfo"/>.</summary>
    public const string Question = ClusterInfo.Question;

    /// <param name="keep">Called with the configuration whenever it may have changed.</param>
    /// <param name="administer">Gets each request of <c>AdminWire</c> with its sender; null in a server.</param>
    public AddressBookActor(AddressBook addressBook, Action<ClusterInfo> keep, Action<byte[], IActorRef>? administer)
    {
        Receive<string>(
            static text => text == Question,
            _ => Sender.Tell((addressBook.Now with { ServesAdmin = administer is not null }).ToJson()));
        Receive<byte[]>(request => administer?.Invoke(request, Sender));
        Receive<Epoch>(epoch =>
        {
            addressBook.Begin(epoch);
            keep(addressBook.Now);
        });
        Receive<MembershipView>(view =>
        {
            addressBook.See(view);
            keep(addressBook.Now);
        });
    }

    public static Props Props(
        AddressBook addressBook, Action<ClusterInfo> keep, Action<byte[], IActorRef>? administer = null) =>
        Akka.Actor.Props.Create(() => new AddressBookActor(addressBook, keep, administer));
}
