namespace Paxi.Actors.Replicas;

/// <summary>
/// The startup options of a replica whose journal has no epoch in which it may act. Such a replica waits until it is
/// known whether it is new or has lost its earlier state.
/// </summary>
/// <param name="Role">Its part in the creation of a cluster.</param>
/// <param name="Asks">Whether it asks the voters to restore the vote that it had with a previous journal.</param>
internal sealed record FirstStart(BootstrapRole Role, bool Asks);

/// <summary>What a replica may do to create a cluster. ClusterBootstrap.cs has the reasons.</summary>
internal enum BootstrapRole
{
    /// <summary>It is no configured voter, or it knows of a cluster.</summary>
    None,

    /// <summary>It was told to join, but has found no cluster. It votes if another founder proposes one.</summary>
    Voter,

    /// <summary>It may propose the first epoch, and vote for it.</summary>
    Proposer,
}
