using Akka.Actor;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Asks a role for what <c>status</c> and a transcript's <c>state</c> show; answered to the sender with
/// <see cref="RoleStatus"/>.
/// </summary>
public sealed record StatusQuery : INoSerializationVerificationNeeded
{
    public static readonly StatusQuery Instance = new();
}

/// <summary>How a role is.</summary>
/// <param name="Role">The role's name.</param>
/// <param name="Values">Name and value, in the order to show them. Short names: <c>ballot</c>, <c>executed</c>.</param>
public sealed record RoleStatus(string Role, IReadOnlyList<KeyValuePair<string, string>> Values)
    : INoSerializationVerificationNeeded;
