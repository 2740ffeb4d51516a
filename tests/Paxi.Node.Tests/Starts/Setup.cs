namespace Paxi.Node.Tests.Starts;

/// <summary>What the operator gives a machine for one start, in terms that both hosts understand.</summary>
internal sealed record Setup
{
    public IReadOnlyList<Machine> Seeds { get; init; } = [];

    /// <summary>The replicas in <c>paxi.address</c> or <c>PaxiOptions.Addresses</c>.</summary>
    public IReadOnlyList<Machine> Listed { get; init; } = [];

    public string Protocol { get; init; } = "paxos";

    /// <summary>Whether a server's file leaves out the protocol. An application always names it.</summary>
    public bool InheritsProtocol { get; init; }

    /// <summary>The content of the section <c>paxi</c>.</summary>
    public string Settings { get; init; } = "";

    /// <summary>The address of <c>--join</c>. An application sets <c>Joins</c>, and adds it to any seeds.</summary>
    public Machine? JoinsThrough { get; init; }

    public Setup With(string settings) => this with { Settings = $"{Settings}\n{settings}" };
}
