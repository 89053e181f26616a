# docs/operations/aws-fargate.md explains this template. It passes cfn-lint, and follows the
# documentation of AWS, but has not run on AWS.
AWSTemplateFormatVersion: "2010-09-09"
Description: A coordd cluster on ECS with Fargate, whose tasks replace themselves

Parameters:
  Image:
    Type: String
    Description: The coordd image for linux/amd64, with a tag that is never reused
  Bundle:
    Type: String
    Description: The ARN of the secret that holds the file bundle from coordd init --voters
    AllowedPattern: "arn:[a-z-]+:secretsmanager:[a-z0-9-]+:[0-9]{12}:secret:[^:]+"
  BundleVersion:
    Type: String
    Default: ""
    Description: >-
      The VersionId of that secret which the tasks read. If it is empty, each task reads the newest
      bundle when it starts, so a rollback does not bring back the previous one
    AllowedPattern: "([0-9A-Za-z-]{32,64})?"
  FoundingVersion:
    Type: String
    Default: none
    Description: >-
      The BundleVersion that creates the cluster. Only its tasks run before their nodes are ready,
      so that they find each other in DNS. If both are empty, set this to none once the cluster
      exists, or a failed deploy can erase the state
    AllowedPattern: "(none|[0-9A-Za-z-]{32,64})?"
  Vpc:
    Type: AWS::EC2::VPC::Id
    Description: A VPC with DNS resolution and DNS host names enabled
  Subnets:
    Type: List<AWS::EC2::Subnet::Id>
    Description: >-
      Three private subnets in three zones that reach ECR, S3, Secrets Manager and CloudWatch Logs,
      through a NAT gateway or VPC endpoints
  Clients:
    Type: String
    Description: The addresses of applications and operators, such as 10.0.0.0/16
    AllowedPattern: '([0-9]{1,3}\.){3}[0-9]{1,3}/[0-9]{1,2}'
  AlarmEmail:
    Type: String
    Description: The address that receives alarms, once it has confirmed the subscription
  Domain:
    Type: String
    Default: coordd.internal
    Description: >-
      A new private DNS zone. nodes.DOMAIN is the NAME of coordd init, and locks.DOMAIN its --also
  Tasks:
    Type: Number
    Default: 3
    AllowedValues: [3, 5]
    Description: >-
      The number of nodes, which must equal --voters. With more, the failure of one zone can lose
      all state. A deploy needs a quota of 4 vCPUs for each

Conditions:
  ReadsNewestBundle: {Fn::Equals: [{Ref: BundleVersion}, ""]}
  CreatesCluster: {Fn::Equals: [{Ref: BundleVersion}, {Ref: FoundingVersion}]}

Resources:
  Cluster:
    Type: AWS::ECS::Cluster
    Properties:
      ClusterName: {Ref: AWS::StackName}

  TaskDefinition:
    Type: AWS::ECS::TaskDefinition
    Properties:
      Family: {Ref: AWS::StackName}
      RequiresCompatibilities: [FARGATE]
      RuntimePlatform: {OperatingSystemFamily: LINUX, CpuArchitecture: X86_64}
      NetworkMode: awsvpc
      Cpu: "2048"
      Memory: "4096" # the least that Fargate offers with 2 vCPUs
      ExecutionRoleArn: {Fn::GetAtt: [ExecutionRole, Arn]}
      Volumes:
        - Name: data
      ContainerDefinitions:
        - Name: coordd
          Image: {Ref: Image}
          Essential: true
          DependsOn:
            - {ContainerName: image-check, Condition: SUCCESS}
          # The node derives the limit of its state from that of the container.
          Memory: 4096
          ReadonlyRootFilesystem: true
          # The path is the image's VOLUME, so the volume gets the owner that it has there.
          MountPoints:
            - {SourceVolume: data, ContainerPath: /var/lib/coordd}
          PortMappings:
            - {ContainerPort: 7379, Protocol: tcp}
            - {ContainerPort: 7480, Protocol: tcp}
          Secrets:
            - Name: COORDD_BUNDLE
              # The empty fields are the JSON key and the version's stage.
              ValueFrom:
                Fn::If:
                  - ReadsNewestBundle
                  - {Ref: Bundle}
                  - {Fn::Sub: "${Bundle}:::${BundleVersion}"}
          Environment:
            # A stopping voter waits this long for a task that takes its vote, and then needs up to
            # 10 s more. Fargate allows no longer StopTimeout.
            - {Name: COORDD_HANDOVER_TIMEOUT, Value: 100s}
            # The health check fails until the node has been ready once.
            - {Name: COORDD_READY_FILE, Value: /var/lib/coordd/was-ready}
          StopTimeout: 120
          # ECS ends a task whose gate has waited this long. Fargate allows no more.
          StartTimeout: 120
          # Never add --ready, which fails on every node while there is no quorum.
          HealthCheck:
            Command: [CMD, /coordd, health]
            Interval: 10
            Timeout: 5
            Retries: 3
            StartPeriod: 300 # a new cluster is not ready in its first minute
          # A node that crashes after running for this period starts again with its disk. An earlier
          # crash ends the task. ECS allows no shorter period.
          RestartPolicy: {Enabled: true, RestartAttemptPeriod: 60}
          LogConfiguration:
            LogDriver: awslogs
            Options:
              awslogs-group: {Ref: Logs}
              awslogs-region: {Ref: AWS::Region}
              awslogs-stream-prefix: node
              mode: non-blocking
        # ECS may ignore health during the grace period, but it stops an old task only for a new
        # one that runs. This container keeps its task pending until the node is healthy. A pending
        # task is not in DNS, so the tasks of a new cluster must not wait.
        - Name: gate
          Image: {Ref: Image}
          # After StartTimeout, the ECS agent would run the task without a container that is not
          # essential. An essential one must never exit, because that ends the task.
          Essential: true
          Command: [idle]
          RestartPolicy: {Enabled: true, RestartAttemptPeriod: 60}
          ReadonlyRootFilesystem: true
          DependsOn:
            - ContainerName: coordd
              Condition: {Fn::If: [CreatesCluster, START, HEALTHY]}
        # With an image that lacks the gate's command, a task would end just after it has begun to
        # run, when ECS may already be stopping an old one. This ends it before its node starts.
        - Name: image-check
          Image: {Ref: Image}
          Essential: false
          Command: [idle, --help]
          ReadonlyRootFilesystem: true

  Service:
    Type: AWS::ECS::Service
    DependsOn: [Listener, PeerIngress, GossipTcpIngress, GossipUdpIngress]
    Properties:
      # With a fixed name, CloudFormation refuses a change that would replace the service.
      ServiceName: nodes
      Cluster: {Ref: Cluster}
      TaskDefinition: {Ref: TaskDefinition}
      LaunchType: FARGATE
      DesiredCount: {Ref: Tasks}
      AvailabilityZoneRebalancing: ENABLED
      # Every node fails the load balancer's check while there is no quorum. ECS would then stop
      # the tasks, and so erase the disks from which the cluster can continue.
      HealthCheckGracePeriodSeconds: 2147483647
      # The new tasks start before the old ones stop.
      DeploymentConfiguration:
        MinimumHealthyPercent: 100
        MaximumPercent: 200
        DeploymentCircuitBreaker: {Enable: true, Rollback: true}
      NetworkConfiguration:
        AwsvpcConfiguration:
          Subnets: {Ref: Subnets}
          SecurityGroups: [{Ref: NodesGroup}]
          AssignPublicIp: DISABLED
      ServiceRegistries:
        - RegistryArn: {Fn::GetAtt: [NodesName, Arn]}
      LoadBalancers:
        - ContainerName: coordd
          ContainerPort: 7379
          TargetGroupArn: {Ref: TargetGroup}

  Namespace:
    Type: AWS::ServiceDiscovery::PrivateDnsNamespace
    Properties:
      Name: {Ref: Domain}
      Vpc: {Ref: Vpc}
      # Resolvers remember for this long that a name has no address, as at the first start.
      Properties:
        DnsProperties:
          SOA: {TTL: 10}

  # This name has no health check, so that a new node also sees the nodes that do not answer, and
  # creates no cluster beside them. A record stays until ECS stops its task.
  NodesName:
    Type: AWS::ServiceDiscovery::Service
    Properties:
      Name: nodes
      NamespaceId: {Ref: Namespace}
      DnsConfig:
        RoutingPolicy: MULTIVALUE
        DnsRecords:
          - {Type: A, TTL: 10}

  LocksName:
    Type: AWS::ServiceDiscovery::Service
    Properties:
      Name: locks
      NamespaceId: {Ref: Namespace}
      DnsConfig:
        RoutingPolicy: WEIGHTED # an alias requires it
        DnsRecords:
          - {Type: A, TTL: 60}

  LocksAlias:
    Type: AWS::ServiceDiscovery::Instance
    Properties:
      ServiceId: {Ref: LocksName}
      InstanceAttributes:
        AWS_ALIAS_DNS_NAME: {Fn::GetAtt: [LoadBalancer, DNSName]}

  LoadBalancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties:
      Type: network
      Scheme: internal
      Subnets: {Ref: Subnets}
      SecurityGroups: [{Ref: LoadBalancerGroup}]
      LoadBalancerAttributes:
        - {Key: load_balancing.cross_zone.enabled, Value: "true"}

  Listener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: {Ref: LoadBalancer}
      Protocol: TCP
      Port: 7379
      DefaultActions:
        - Type: forward
          TargetGroupArn: {Ref: TargetGroup}

  TargetGroup:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      VpcId: {Ref: Vpc}
      TargetType: ip
      Protocol: TCP
      Port: 7379
      HealthCheckProtocol: HTTPS
      HealthCheckPort: "7480"
      HealthCheckPath: /readyz
      HealthCheckIntervalSeconds: 5
      HealthCheckTimeoutSeconds: 3
      HealthyThresholdCount: 2
      UnhealthyThresholdCount: 2
      TargetGroupAttributes:
        - {Key: deregistration_delay.timeout_seconds, Value: "300"}
        - {Key: deregistration_delay.connection_termination.enabled, Value: "false"}
        - {Key: target_health_state.unhealthy.connection_termination.enabled, Value: "true"}

  LoadBalancerGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: The load balancer of coordd
      VpcId: {Ref: Vpc}
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 7379, ToPort: 7379, CidrIp: {Ref: Clients}}

  NodesGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: The nodes of coordd
      VpcId: {Ref: Vpc}
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 7379, ToPort: 7379, CidrIp: {Ref: Clients}}
        - {IpProtocol: tcp, FromPort: 7480, ToPort: 7480, CidrIp: {Ref: Clients}}
        - IpProtocol: tcp
          FromPort: 7379
          ToPort: 7379
          SourceSecurityGroupId: {Ref: LoadBalancerGroup}
        - IpProtocol: tcp
          FromPort: 7480
          ToPort: 7480
          SourceSecurityGroupId: {Ref: LoadBalancerGroup}

  PeerIngress:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: {Ref: NodesGroup}
      SourceSecurityGroupId: {Ref: NodesGroup}
      IpProtocol: tcp
      FromPort: 7580
      ToPort: 7580

  GossipTcpIngress:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: {Ref: NodesGroup}
      SourceSecurityGroupId: {Ref: NodesGroup}
      IpProtocol: tcp
      FromPort: 7680
      ToPort: 7680

  GossipUdpIngress:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: {Ref: NodesGroup}
      SourceSecurityGroupId: {Ref: NodesGroup}
      IpProtocol: udp
      FromPort: 7680
      ToPort: 7680

  ExecutionRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: "2012-10-17"
        Statement:
          - Effect: Allow
            Principal: {Service: ecs-tasks.amazonaws.com}
            Action: sts:AssumeRole
      ManagedPolicyArns:
        - Fn::Sub:
            arn:${AWS::Partition}:iam::aws:policy/service-role/AmazonECSTaskExecutionRolePolicy
      Policies:
        - PolicyName: read-bundle
          PolicyDocument:
            Version: "2012-10-17"
            Statement:
              - Effect: Allow
                Action: secretsmanager:GetSecretValue
                Resource: {Ref: Bundle}

  Logs:
    Type: AWS::Logs::LogGroup
    DeletionPolicy: Retain
    UpdateReplacePolicy: Retain
    Properties:
      RetentionInDays: 30

  Alarms:
    Type: AWS::SNS::Topic
    Properties:
      Subscription:
        - Protocol: email
          Endpoint: {Ref: AlarmEmail}

  UnhealthyTargetsAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmDescription: >-
        A coordd node is frozen or cut off, or the cluster has no quorum. ECS does not replace such
        tasks. Run coordd status before you stop any.
      Namespace: AWS/NetworkELB
      MetricName: UnHealthyHostCount
      Dimensions:
        - {Name: LoadBalancer, Value: {Fn::GetAtt: [LoadBalancer, LoadBalancerFullName]}}
        - {Name: TargetGroup, Value: {Fn::GetAtt: [TargetGroup, TargetGroupFullName]}}
      Statistic: Maximum
      Period: 60
      EvaluationPeriods: 3
      ComparisonOperator: GreaterThanThreshold
      Threshold: 0
      TreatMissingData: notBreaching
      AlarmActions: [{Ref: Alarms}]
      OKActions: [{Ref: Alarms}]

  # A task that cannot start is no target, so the other alarm does not see it.
  MissingTargetsAlarm:
    Type: AWS::CloudWatch::Alarm
    DependsOn: Service
    Properties:
      AlarmDescription: Fewer coordd nodes serve than the stack has tasks. See the service's events.
      Namespace: AWS/NetworkELB
      MetricName: HealthyHostCount
      Dimensions:
        - {Name: LoadBalancer, Value: {Fn::GetAtt: [LoadBalancer, LoadBalancerFullName]}}
        - {Name: TargetGroup, Value: {Fn::GetAtt: [TargetGroup, TargetGroupFullName]}}
      Statistic: Minimum
      Period: 60
      EvaluationPeriods: 10
      ComparisonOperator: LessThanThreshold
      Threshold: {Ref: Tasks}
      TreatMissingData: breaching
      AlarmActions: [{Ref: Alarms}]
      OKActions: [{Ref: Alarms}]

Outputs:
  Nodes:
    Description: The address for the Go client and the command line
    Value: {Fn::Sub: "nodes.${Domain}:7379"}
  Locks:
    Description: The address for Redis libraries
    Value: {Fn::Sub: "locks.${Domain}:7379"}
  NodesSecurityGroup:
    Description: The group in which to open port 7680 for workers that use gossip
    Value: {Ref: NodesGroup}
  LogGroup:
    Description: The logs of the nodes
    Value: {Ref: Logs}
