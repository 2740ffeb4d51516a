using Paxi.Actors.Configuration;

namespace Paxi.Actors.Hosting;

/// <summary>Where a start reports its progress. Each line is complete, and most begin with the replica's ID.</summary>
internal sealed record StartLog(Action<string> Inform, Action<string> Warn)
{
    /// <summary>For the line that scripts wait for.</summary>
    public Action<string> Highlight { get; init; } = Inform;
}

/// <summary>The names of the options or settings that the user has used, for error messages and advice.</summary>
internal sealed record StartTerms
{
    public static StartTerms OfFile { get; } = new();

    public static StartTerms OfOptions { get; } =
        new() { Contacts = "--join", Id = "--id", Address = "--address", With = "--with" };

    public static StartTerms OfUp { get; } = new()
    {
        HowToAskForVote = "start it with paxi server and --join ADDRESS of a voter to ask for one",
        HowToBootstrap = null,
    };

    public static StartTerms OfApplication { get; } = new()
    {
        IsServer = false,
        HowToAskForVote = "set PaxiOptions.Joins, or start it with seed nodes and an empty directory, to ask for one",
        HowToBootstrap = "run `paxi bootstrap` or call PaxiExtension.BootstrapAsync",
        HowToMatchProtocol = "use the same PaxiOptions.Protocol",
    };

    /// <inheritdoc cref="StartFacts.IsServer"/>
    public bool IsServer { get; private init; } = true;

    public string Contacts { get; init; } = NodeFile.SeedsKey;

    public string Id { get; init; } = "the ID";

    public string Address { get; init; } = "this node's address";

    public string With { get; init; } = $"paxi.{IdSettings.JoinWithKey}";

    public string HowToAskForVote { get; init; } = "start it with --join ADDRESS of a voter to ask for one";

    /// <summary>Null for <c>paxi up</c>, which has all replicas and creates their cluster itself.</summary>
    public string? HowToBootstrap { get; init; } = "run `paxi bootstrap`";

    public string HowToMatchProtocol { get; init; } = "do not set an algorithm";

    /// <summary>As in Akka.Cluster, a node waits for its seed nodes until it is stopped.</summary>
    public bool HasSeedNodes => Contacts == NodeFile.SeedsKey;
}
