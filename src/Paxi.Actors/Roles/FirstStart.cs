using System.ComponentModel;

namespace Paxi.Actors.Epochs;

/// <summary>A replica whose journal knows no epoch yet, or none in which it may act. It waits until it is known whether it has a past.</summary>
/// <param name="Founds">Whether it may begin a deployment with others that are new too; false when it was told of one that runs.</param>
/// <param name="Asks">Whether it asks for the vote that it had with another journal.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record FirstStart(bool Founds, bool Asks);
