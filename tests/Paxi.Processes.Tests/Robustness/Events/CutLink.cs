namespace Paxi.Processes.Tests.Robustness;

/// <summary>Two replicas cannot reach each other, but both reach all others.</summary>
internal sealed class CutLink(string one, string other)
    : NetworkFault($"cut the link between {one} and {other}", NodeState.LinkCut, one, other)
{
    public override bool Drops(string from, string to) => Ids.Contains(from) && Ids.Contains(to);

    protected override string? Injection(Replica replica) =>
        Ids.Contains(replica.Id) ? $"/drop?id={Ids.Single(id => id != replica.Id)}" : null;
}
