using System.Text.Json;
using Paxi.Actors.Clients;

namespace Paxi.Node.Common;

/// <summary>The names of the failure kinds in REST and in the JSON output, such as <c>store_full</c>.</summary>
internal static class FailureNames
{
    public static string Of(FailureKind kind) => JsonNamingPolicy.SnakeCaseLower.ConvertName(kind.ToString());
}
