using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Hosting;

/// <summary>A client in a hosted actor system. What is null is left to the section <c>paxi</c> of the configuration.</summary>
public class PaxiClientOptions
{
    /// <summary>Every replica and where its actor system listens, as <c>akka.tcp://NAME@HOST:PORT</c>, with TLS <c>akka.ssl.tcp</c>; the same everywhere.</summary>
    public IReadOnlyList<KeyValuePair<ReplicaId, Address>>? Addresses { get; init; }

    /// <summary>Goes in front of the section <c>paxi</c>: its content, not the section itself.</summary>
    public Config? Settings { get; init; }

    /// <summary>Turns TLS on for the system's whole remoting. Not for an application that has set up Akka's TLS itself: Paxi uses that.</summary>
    public PaxiTlsOptions? Tls { get; init; }

    /// <summary>
    /// The token with which this process authenticates. It needs Paxi's transport,
    /// <see cref="Remoting.SocketTransport"/>. The variable <c>PAXI_TOKEN</c> overrides it, with a warning.
    /// </summary>
    public string? Token { get; init; }

    /// <summary>Null unless that value of the variable replaces <see cref="Token"/> with another token.</summary>
    internal string? TokenWarning(string? variable) =>
        string.IsNullOrEmpty(Token) || string.IsNullOrWhiteSpace(variable) || variable.Trim() == Token ? null
            : $"Paxi authenticates with the environment variable {Security.AccessRules.TokenVariable}, which overrides "
                + $"{GetType().Name}.Token. Unset the variable to use the token of the application.";

    /// <summary>The options as HOCON.</summary>
    internal Config ToHocon()
    {
        var text = new StringBuilder();
        foreach (var (id, address) in Addresses ?? [])
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"paxi.address.\"{id}\" = \"{address}\"");
        }

        if (Token is not null)
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"paxi.access.token = {Configuration.SettingsLoader.Quote(Token)}");
        }

        var own = text.Length == 0 ? Config.Empty : ConfigurationFactory.ParseString(text.ToString());
        own = Tls?.ToHocon().WithFallback(own) ?? own;
        return Settings is null ? own : own.WithFallback(Paxi.Actors.Configuration.Reference.Under("paxi", Settings));
    }
}

/// <summary>A replica in a hosted actor system, whose remoting (or cluster) is set up already and listens where the addresses say.</summary>
public sealed class PaxiOptions : PaxiClientOptions
{
    /// <summary>Which replica this system hosts.</summary>
    public required ReplicaId Self { get; init; }

    /// <summary>The same on every replica.</summary>
    public required IProtocol Protocol { get; init; }

    /// <summary>Makes the empty state machine that is replicated; null for the key-value store.</summary>
    public Func<IStateMachine>? StateMachine { get; init; }

    /// <summary>
    /// Whether the replica joins a running cluster, like <c>paxi server --join</c>. It then never bootstraps one. If it
    /// starts without a vote, because its ID is new, it was removed or it has lost its journal, it asks for one.
    /// </summary>
    /// <remarks>
    /// The voters find a new ID through Akka.Cluster, so give this system the roles of
    /// <see cref="Membership.NodeRoles.Of"/>. The listed replicas of a new zone become voters together.
    /// </remarks>
    public bool Joins { get; init; }

    /// <summary>Opens the journal, which is closed with the actor system; null for what <c>paxi.journal</c> and <c>paxi.data</c> say.</summary>
    public Func<IJournalStore>? Store { get; init; }
}
