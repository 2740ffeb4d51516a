using Akka.Actor;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Asks a role for the values that <c>status</c> and a transcript's <c>state</c> show. The sender gets a
/// <see cref="RoleStatus"/>.
/// </summary>
public sealed record StatusQuery : INoSerializationVerificationNeeded
{
    public static readonly StatusQuery Instance = new();
}

/// <summary>The status of one role.</summary>
/// <param name="Role">The role's name.</param>
/// <param name="Values">
/// The status keys and their values, in display order. Keys are short, such as <c>ballot</c> or <c>executed</c>.
/// </param>
public sealed record RoleStatus(string Role, IReadOnlyList<KeyValuePair<string, string>> Values)
    : INoSerializationVerificationNeeded;
