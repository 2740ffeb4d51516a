using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>Keeps a node's <see cref="Roster"/> up to date, and hands it out over Akka.Remote.</summary>
internal sealed class RosterActor : ReceiveActor
{
    /// <summary>Its name under <c>/user</c>.</summary>
    public const string Name = "roster";

    /// <summary>Answered with the JSON of a <see cref="Handout"/>.</summary>
    public const string Question = "configuration";

    /// <param name="keep">Given the roster whenever it may have changed.</param>
    public RosterActor(Roster roster, Action<Handout> keep)
    {
        Receive<string>(static text => text == Question, _ => Sender.Tell(roster.Now.ToJson()));
        Receive<Epoch>(epoch =>
        {
            roster.Begin(epoch);
            keep(roster.Now);
        });
        Receive<MembershipView>(view =>
        {
            roster.See(view);
            keep(roster.Now);
        });
    }

    public static Props Props(Roster roster, Action<Handout> keep) =>
        Akka.Actor.Props.Create(() => new RosterActor(roster, keep));
}
