namespace Paxi.Actors.Replicas;

/// <summary>
/// The startup options of a replica whose journal has no epoch in which it may act. Such a replica waits until it is
/// known whether it is new or has lost its earlier state.
/// </summary>
/// <param name="Founds">
/// Whether it may bootstrap a cluster with other new replicas; false if it was told to join a running one.
/// </param>
/// <param name="Asks">Whether it asks the voters to restore the vote that it had with a previous journal.</param>
internal sealed record FirstStart(bool Founds, bool Asks);
