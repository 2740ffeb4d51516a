namespace Paxi.Actors.Scheduling;

/// <summary>The dispatchers that the reference configuration defines.</summary>
internal static class Dispatchers
{
    /// <summary>
    /// Runs links, replica and roles, one at a time, so that a hop between them costs no wake-up
    /// (<see cref="RoleDispatcher"/>).
    /// </summary>
    public const string Roles = "paxi.dispatcher";

    /// <summary>Runs client actors.</summary>
    public const string Client = "paxi.client.dispatcher";
}
