namespace Paxi.Actors.Epochs;

/// <summary>The phase of a membership change. <see cref="MembershipChanger"/> lists the transitions.</summary>
internal abstract record ChangePhase
{
    /// <summary>The new voters copy the state. Nothing has been proposed.</summary>
    public sealed record CatchingUp : ChangePhase;

    /// <summary>The new voters have caught up, and enough members must answer a probe.</summary>
    /// <param name="Identity">Includes the journals with which the new voters have caught up.</param>
    public sealed record Probing(DeploymentIdentity? Identity) : ChangePhase;

    /// <summary>Votes were requested, so the joint epoch may be decided, whoever is reachable now.</summary>
    public sealed record Proposed(DeploymentIdentity? Identity) : ChangePhase;

    /// <summary>The joint epoch is stored, and the voters copy the state of the old quorums.</summary>
    public sealed record Joint : ChangePhase;

    /// <summary>The old configuration is proposed. Another member may still complete the change first.</summary>
    public sealed record RollingBack(string Reason) : ChangePhase;
}
