CREATE TABLE `dead_letters` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `attempt` int(11) NOT NULL,
  `due_at` datetime(6) NOT NULL,
  `locked_until` datetime(6) DEFAULT NULL,
  `headers` text NOT NULL,
  `payload` text NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=2 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `dead_letters` VALUES
(1,2,'2020-01-15 12:01:40.585309',NULL,'{}','rowq step --backoff 1d..1d letter -- ./did letter  >letter; [ \"$ERA\" = new ]');
CREATE TABLE `django_migrations` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `app` varchar(255) NOT NULL,
  `name` varchar(255) NOT NULL,
  `applied` datetime(6) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=2 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `django_migrations` VALUES
(1,'rowq','0001_baseline','2020-01-15 12:01:30.723218');
CREATE TABLE `letters` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `attempt` int(11) NOT NULL,
  `due_at` datetime(6) NOT NULL,
  `locked_until` datetime(6) DEFAULT NULL,
  `headers` text NOT NULL,
  `payload` text NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `names` (
  `name` varchar(64) NOT NULL,
  `id` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `names` VALUES
('after-group',24),
('cancelled',5),
('dead',2),
('deferred',12),
('dependent',7),
('django-dead',37),
('django-done',36),
('django-later',38),
('django-sleep',40),
('django-unique',39),
('done',1),
('due',14),
('early-member',22),
('event',18),
('expired',4),
('handled',10),
('late-member',23),
('long-sleep',16),
('moved',9),
('orphan',3),
('parallel',21),
('paused',25),
('python-dead',34),
('python-done',26),
('python-doomed',35),
('python-later',28),
('python-parent',33),
('python-saga',32),
('python-signal',30),
('python-sleep',27),
('python-step-retry',31),
('python-unique',29),
('retrying',8),
('running',11),
('scheduled',6),
('signal',17),
('sleep',15),
('step-retry',20),
('timeout',19),
('window',13);
CREATE TABLE `rowq_cancel_requests` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `job_id` text NOT NULL,
  `action` text NOT NULL,
  `fingerprint` bigint(20) NOT NULL,
  `requested_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_counters` (
  `table_name` varchar(64) NOT NULL,
  `minute_ms` bigint(20) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `started` bigint(20) NOT NULL,
  `succeeded` bigint(20) NOT NULL,
  `retried` bigint(20) NOT NULL,
  `dead` bigint(20) NOT NULL,
  `waits` bigint(20) NOT NULL,
  `total_wait_ms` bigint(20) NOT NULL,
  `max_wait_ms` bigint(20) NOT NULL,
  `dropped` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`minute_ms`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_counters` VALUES
('letters',1579089660000,'',2,1,0,1,2,570,325,0),
('rowq_jobs',1579089660000,'python',9,3,1,1,9,46570,6659,0),
('rowq_jobs',1579089660000,'shell',14,3,3,3,14,3949,373,0),
('rowq_jobs',1579089720000,'django',3,1,0,1,3,46224,15459,0);
CREATE TABLE `rowq_dead_letters` (
  `table_name` varchar(64) NOT NULL,
  `name` varbinary(300) NOT NULL,
  `is_table` int(11) NOT NULL,
  PRIMARY KEY (`table_name`,`name`,`is_table`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_dead_letters` VALUES
('letters',0x646561645F6C657474657273,1),
('rowq_jobs',0x6661696C6564,0),
('rowq_jobs',0x68616E646C6564,0);
CREATE TABLE `rowq_death_hooks` (
  `table_name` varchar(64) NOT NULL,
  `queue` varbinary(300) NOT NULL,
  `kind` varbinary(300) NOT NULL,
  `hook_kind` text NOT NULL,
  `hook_queue` text NOT NULL,
  `copied_columns` text NOT NULL,
  `declaration` text NOT NULL,
  PRIMARY KEY (`table_name`,`queue`,`kind`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_death_hooks` VALUES
('rowq_jobs',0x707974686F6E,0x7461736B732E66726167696C65,'rowq.on_death:tasks.fragile','','partition_key\npriority\npayload','37ebf523de1518a4');
CREATE TABLE `rowq_history` (
  `ended_us` bigint(20) NOT NULL,
  `writer` int(11) NOT NULL,
  `attempt` int(11) NOT NULL,
  `table_name` varchar(64) NOT NULL,
  `job_id` varchar(255) NOT NULL,
  `outcome` varchar(255) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `kind` varchar(255) DEFAULT NULL,
  `partition_key` text DEFAULT NULL,
  `unique_key` text DEFAULT NULL,
  `worker` text DEFAULT NULL,
  `priority` bigint(20) DEFAULT NULL,
  `run_us` bigint(20) DEFAULT NULL,
  `wait_us` bigint(20) DEFAULT NULL,
  `truncated` int(11) DEFAULT NULL,
  `error` text DEFAULT NULL,
  `log` mediumtext DEFAULT NULL,
  `headers` mediumtext DEFAULT NULL,
  `payload` mediumblob DEFAULT NULL,
  `incarnation` varchar(16) DEFAULT NULL,
  PRIMARY KEY (`table_name`,`ended_us`,`writer`),
  KEY `rowq_history_job_id` (`job_id`,`ended_us`,`writer`),
  KEY `rowq_history_kind` (`kind`,`ended_us`,`writer`),
  KEY `rowq_history_outcome` (`outcome`,`ended_us`,`writer`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_history` VALUES
(1579089691306724,1655152987,1,'rowq_jobs','1','succeeded','shell',NULL,NULL,NULL,'host:30118',0,72579,194066,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420646F6E65202D2D202E2F64696420646F6E6520,'68215c1e70addd45'),
(1579089691882990,1475203542,1,'rowq_jobs','2','dead','shell',NULL,NULL,NULL,'host:30173',0,82559,372745,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642064656164202D2D202E2F6469642064656164203B205B20222445524122203D206E6577205D,'3b3373b74e208c6c'),
(1579089691923936,1475203542,0,'rowq_jobs','3','dead','shell',NULL,NULL,NULL,'host:30173',0,NULL,NULL,NULL,'its parent job 2 is dead',NULL,NULL,0x6563686F206F727068616E,'2351e177fd4d7b3'),
(1579089692287017,1381885315,0,'rowq_jobs','4','expired','shell',NULL,NULL,NULL,'host:30239',0,NULL,NULL,NULL,NULL,NULL,NULL,0x6563686F2065787069726564,'159f609f19739648'),
(1579089692681568,1130406975,0,'rowq_jobs','5','cancelled','shell',NULL,NULL,NULL,'host:30294',0,NULL,NULL,NULL,NULL,NULL,NULL,0x6563686F2063616E63656C6C6564,'3755ec5da2cf4950'),
(1579089693315332,1858562880,1,'rowq_jobs','8','failed','shell',NULL,NULL,NULL,'host:30321',0,8788,194672,NULL,'exit status 1',NULL,NULL,0x6563686F20617474656D70742024524F57515F415454454D50543B205B20222445524122203D206E6577205D,'29e37d778b1b1c7b'),
(1579089693708797,1274872390,1,'rowq_jobs','9','dead','shell',NULL,NULL,NULL,'host:30347',0,58180,191099,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206D6F766564202D2D202E2F646964206D6F766564203B205B20222445524122203D206E6577205D,'1292ba7978e1678'),
(1579089694136800,330737886,1,'rowq_jobs','10','dead','shell',NULL,NULL,NULL,'host:30378',0,78186,230827,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642068616E646C6564202D2D202E2F6469642068616E646C6564203B205B20222445524122203D206E6577205D,'78ddf1600e1f2ccc'),
(1579089695120384,1257325840,1,'rowq_jobs','13','succeeded','shell',NULL,NULL,'w','host:30454',0,23205,327904,NULL,NULL,NULL,NULL,0x6563686F2077696E646F77,'144fa279dc242100'),
(1579089695943499,422895299,1,'rowq_jobs','15','suspended','shell',NULL,NULL,NULL,'host:30495',0,142286,307962,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420736C6565702D31202D2D202E2F64696420736C6565702D31203B20726F7771206A6F6220736C656570206E61702031643B20726F77712073746570202D2D6261636B6F66662031642E2E316420736C6565702D32202D2D202E2F64696420736C6565702D3220,'155d3312b45c01f1'),
(1579089696572990,1680134321,1,'rowq_jobs','16','suspended','shell',NULL,NULL,NULL,'host:30527',0,148769,308413,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206C6F6E672D736C6565702D31202D2D202E2F646964206C6F6E672D736C6565702D31203B20726F7771206A6F6220736C656570206E6170203336303030643B20726F77712073746570202D2D6261636B6F66662031642E2E3164206C6F6E672D736C6565702D32202D2D202E2F646964206C6F6E672D736C6565702D3220,'3fcd2983bf81d110'),
(1579089696933177,541964395,1,'rowq_jobs','17','suspended','shell',NULL,NULL,NULL,'host:30568',0,93833,159572,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164207369676E616C2D31202D2D202E2F646964207369676E616C2D31203B20726F7771206A6F6220776169742D666F722D7369676E616C20676F3B206563686F3B20726F77712073746570202D2D6261636B6F66662031642E2E3164207369676E616C2D32202D2D202E2F646964207369676E616C2D3220,'17ca5ddf0a8b03c8'),
(1579089697542425,1271195972,1,'rowq_jobs','18','suspended','shell',NULL,NULL,NULL,'host:30606',0,180945,329750,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206576656E742D31202D2D202E2F646964206576656E742D31203B20726F7771206A6F6220776169742D666F722D6576656E7420706169643B206563686F3B20726F77712073746570202D2D6261636B6F66662031642E2E3164206576656E742D32202D2D202E2F646964206576656E742D3220,'1fcc1201f25cc3c'),
(1579089698090824,129646135,1,'rowq_jobs','19','suspended','shell',NULL,NULL,NULL,'host:30639',0,132038,265597,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642074696D656F75742D31202D2D202E2F6469642074696D656F75742D31203B20726F7771206A6F6220776169742D666F722D6576656E74206E65766572202D2D74696D656F75742031643B206563686F20243F3B20726F77712073746570202D2D6261636B6F66662031642E2E31642074696D656F75742D32202D2D202E2F6469642074696D656F75742D3220,'56daf6c083e10157'),
(1579089698654617,1108990404,1,'rowq_jobs','20','failed','shell',NULL,NULL,NULL,'host:30674',0,111268,348204,NULL,'step \"step-retry-2\" failed: exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420737465702D72657472792D31202D2D202E2F64696420737465702D72657472792D31203B20726F77712073746570202D2D6261636B6F66662031642E2E316420737465702D72657472792D32202D2D202E2F64696420737465702D72657472792D32206F6C64,'51dd4fa335149fea'),
(1579089699234063,1951464622,1,'rowq_jobs','21','failed','shell',NULL,NULL,NULL,'host:30724',0,153108,353489,NULL,'step \"all/member-2 old\" failed: exit status 1',NULL,NULL,0x7072696E746620276D656D6265722D315C6E6D656D6265722D32206F6C645C6E27207C20726F77712073746570202D2D65616368202D2D6261636B6F66662031642E2E316420616C6C202D2D207368202D6320272E2F6469642024302720,'34d4836f7036acb6'),
(1579089699799301,1769014794,1,'rowq_jobs','22','succeeded','shell',NULL,NULL,NULL,'host:30762',0,9807,363913,NULL,NULL,NULL,NULL,0x6563686F206561726C79,'d76aeacf08013fb'),
(1579089711600079,1528108781,1,'rowq_jobs','26','succeeded','python','tasks.order',NULL,NULL,'host:30892',0,2472314,6639998,NULL,NULL,NULL,NULL,0x7B226E616D65223A22707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A222C226E617073223A66616C73657D,'4704403028af4fa4'),
(1579089711876454,1528108781,1,'rowq_jobs','27','suspended','python','tasks.order',NULL,NULL,'host:30892',0,2747984,6638623,NULL,NULL,NULL,NULL,0x7B226E616D65223A22707974686F6E2D736C656570222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A222C226E617073223A747275657D,'6e4da987d26e9890'),
(1579089712029404,1528108781,1,'rowq_jobs','30','suspended','python','tasks.approve',NULL,NULL,'host:30892',0,2900657,6623207,NULL,NULL,NULL,NULL,0x7B7D,'7ae0eed791cac25a'),
(1579089712165298,1528108781,1,'rowq_jobs','32','failed','python','tasks.saga',NULL,NULL,'host:30892',0,NULL,NULL,NULL,'step \"charge\" failed with declined: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 36, in decline\n    raise rowq.StepFailed(\"declined\", did(name), {\"code\": 51})\nrowq.StepFailed: declined: old python-charge\n',NULL,NULL,0x7B7D,'56c23222dffdfb32'),
(1579089712176892,1528108781,1,'rowq_jobs','34','dead','python','tasks.fragile',NULL,NULL,'host:30892',0,3008806,6659110,NULL,'the task raised OSError: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n',NULL,NULL,0x7B226E616D65223A226F6C64227D,'5444a1d312d28365'),
(1579089712259902,1528108781,1,'rowq_jobs','31','failed','python','tasks.ship',NULL,NULL,'host:30892',0,3131078,6622591,NULL,'step \"ship\" failed with OSError: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 27, in did\n    raise OSError(f\"{name} has failed\")\nOSError: python-ship has failed\n',NULL,NULL,0x7B7D,'56dfa19e803be781'),
(1579089712304833,1528108781,1,'rowq_jobs','32','suspended','python','tasks.saga',NULL,NULL,'host:30892',0,3163838,6633760,NULL,NULL,NULL,NULL,0x7B7D,'56c23222dffdfb32'),
(1579089712306961,1528108781,1,'rowq_jobs','41','succeeded','python','rowq.on_death:tasks.fragile',NULL,NULL,'host:30892',0,1580,81489,NULL,NULL,NULL,'{\"rowq_death\":{\"id\":34,\"kind\":\"tasks.fragile\",\"queue\":\"python\",\"state\":\"dead\",\"attempt\":1,\"error\":\"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\"}}',0x7B226E616D65223A226F6C64227D,'1135770287a1ea46'),
(1579089712379703,1528108781,1,'rowq_jobs','42','succeeded','python','tasks.echo',NULL,NULL,'host:30892',0,1279,25667,NULL,NULL,NULL,NULL,0x7B2274657874223A226561726C79227D,'986cb421824512a'),
(1579089712393045,1528108781,1,'rowq_jobs','33','suspended','python','tasks.parent',NULL,NULL,'host:30892',0,3240129,6644915,NULL,NULL,NULL,NULL,0x7B7D,'489ddd37115942f'),
(1579089718669527,2093605708,1,'rowq_jobs','37','dead','django','shop.tasks.refuse',NULL,NULL,'host:30893',0,793038,15340695,NULL,'the task raised ValueError: Traceback (most recent call last):\n  File \"/srv/mariadb/shop/tasks.py\", line 19, in refuse\n    raise ValueError(f\"not {name}\")\nValueError: not eve\n',NULL,NULL,0x7B2261726773223A5B22657665225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30313A34322E3533343732372B30303A3030227D,'29c96047331c4ac4'),
(1579089719159922,2093605708,1,'rowq_jobs','36','succeeded','django','shop.tasks.welcome',NULL,NULL,'host:30893',0,1203296,15423683,NULL,NULL,NULL,NULL,0x7B2261726773223A5B22616461225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30313A34322E3531323433372B30303A3030227D,'406bd5fe405896e9'),
(1579089719321369,2093605708,1,'rowq_jobs','40','suspended','django','shop.tasks.remind',NULL,NULL,'host:30893',0,1306276,15459071,NULL,NULL,NULL,NULL,0x7B2261726773223A5B5D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30313A34322E3535333139392B30303A3030227D,'14ecd26fc6ffea');
CREATE TABLE `rowq_history_settings` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `settings` text NOT NULL,
  PRIMARY KEY (`table_name`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_history_settings` VALUES
('rowq_jobs','secret','{\"queue\":\"secret\",\"payload_bytes\":0}');
CREATE TABLE `rowq_jobs` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue` varchar(255) NOT NULL DEFAULT 'default',
  `kind` varchar(255) DEFAULT NULL,
  `partition_key` varchar(255) DEFAULT NULL,
  `priority` int(11) NOT NULL DEFAULT 0,
  `retry_after` datetime(6) NOT NULL DEFAULT utc_timestamp(6),
  `attempt` int(11) NOT NULL DEFAULT 1,
  `locked_until` datetime(6) DEFAULT NULL,
  `unique_key` varbinary(255) DEFAULT NULL,
  `unique_slot` bigint(20) DEFAULT NULL,
  `processed_at` datetime(6) DEFAULT NULL,
  `failed_at` datetime(6) DEFAULT NULL,
  `errors` longtext DEFAULT NULL CHECK (json_valid(`errors`)),
  `headers` longtext NOT NULL DEFAULT '{}' CHECK (json_valid(`headers`)),
  `payload` longtext NOT NULL,
  `created_at` datetime(6) NOT NULL DEFAULT utc_timestamp(6),
  PRIMARY KEY (`id`),
  UNIQUE KEY `rowq_jobs_unique_key` (`unique_slot`,`unique_key`,`queue`),
  KEY `rowq_jobs_claim_pending` (`queue`,`processed_at`,`failed_at`,`priority`,`retry_after`,`id`)
) ENGINE=InnoDB AUTO_INCREMENT=44 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_jobs` VALUES
(1,'shell',NULL,NULL,0,'2020-01-15 12:01:31.039940',2,NULL,NULL,NULL,'2020-01-15 12:01:31.306834',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d done -- ./did done ','2020-01-15 12:01:31.039940'),
(2,'shell',NULL,NULL,0,'2020-01-15 12:01:31.427598',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:31.883064','[{\"attempt\": 1, \"message\": \"exit status 1\", \"time\": \"2020-01-15 12:01:31.882788Z\", \"worker\": \"host:30173\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d dead -- ./did dead ; [ \"$ERA\" = new ]','2020-01-15 12:01:31.427598'),
(3,'shell',NULL,NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:31.920390','[{\"message\": \"its parent job 2 is dead\", \"time\": \"2020-01-15 12:01:31.904459Z\", \"worker\": \"host:30173\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','echo orphan','2020-01-15 12:01:31.520693'),
(4,'shell',NULL,NULL,0,'2020-01-15 12:01:32.028866',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:32.287091','[{\"attempt\": 1, \"message\": \"expired before it started\", \"time\": \"2020-01-15 12:01:32.286757Z\", \"worker\": \"host:30239\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"expires_at\":\"2020-01-15 12:01:32.029206\",\"table\":\"rowq_jobs\"}}','echo expired','2020-01-15 12:01:32.028866'),
(5,'shell',NULL,NULL,0,'2020-01-15 12:01:32.605790',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:32.681568','[{\"message\": \"cancelled by an operator\", \"time\": \"2020-01-15 12:01:32.681568Z\", \"worker\": \"host:30294\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo cancelled','2020-01-15 12:01:32.605790'),
(6,'shell',NULL,NULL,0,'2118-08-09 12:01:32.819777',1,NULL,0x6B,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq job wait-for-signal early','2020-01-15 12:01:32.819938'),
(7,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','rowq job parents --raw','2020-01-15 12:01:33.003813'),
(8,'shell',NULL,NULL,0,'2096-09-01 14:58:34.190773',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"time\": \"2020-01-15 12:01:33.315155Z\", \"worker\": \"host:30321\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo attempt $ROWQ_ATTEMPT; [ \"$ERA\" = new ]','2020-01-15 12:01:33.111834'),
(9,'failed',NULL,NULL,0,'2020-01-15 12:01:33.459385',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"queue\": \"shell\", \"time\": \"2020-01-15 12:01:33.708537Z\", \"worker\": \"host:30347\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d moved -- ./did moved ; [ \"$ERA\" = new ]','2020-01-15 12:01:33.459385'),
(10,'handled',NULL,NULL,0,'2020-01-15 12:01:33.827628',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"queue\": \"shell\", \"time\": \"2020-01-15 12:01:34.136493Z\", \"worker\": \"host:30378\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d handled -- ./did handled ; [ \"$ERA\" = new ]','2020-01-15 12:01:33.827628'),
(11,'shell',NULL,NULL,0,'2020-01-15 12:01:34.244313',2,'2020-01-15 13:01:34.363719',0x64,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d running -- ./did running ; [ \"$ERA\" = new ] || { kill -9 $PPID; sleep 9; }','2020-01-15 12:01:34.244313'),
(12,'shell',NULL,NULL,0,'2020-01-15 12:01:34.616306',1,NULL,0x64,1,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo deferred','2020-01-15 12:01:34.616306'),
(13,'shell',NULL,NULL,0,'2020-01-15 12:01:34.769145',2,NULL,0x77,NULL,'2020-01-15 12:01:35.120475',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo window','2020-01-15 12:01:34.769145'),
(14,'shell',NULL,'é',0,'2020-01-15 12:01:35.381100',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq job wait-for-event opened; echo \" $ROWQ_PARTITION_KEY\"','2020-01-15 12:01:35.381100'),
(15,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d sleep-1 -- ./did sleep-1 ; rowq job sleep nap 1d; rowq step --backoff 1d..1d sleep-2 -- ./did sleep-2 ','2020-01-15 12:01:35.493023'),
(16,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d long-sleep-1 -- ./did long-sleep-1 ; rowq job sleep nap 36000d; rowq step --backoff 1d..1d long-sleep-2 -- ./did long-sleep-2 ','2020-01-15 12:01:36.115574'),
(17,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d signal-1 -- ./did signal-1 ; rowq job wait-for-signal go; echo; rowq step --backoff 1d..1d signal-2 -- ./did signal-2 ','2020-01-15 12:01:36.679608'),
(18,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d event-1 -- ./did event-1 ; rowq job wait-for-event paid; echo; rowq step --backoff 1d..1d event-2 -- ./did event-2 ','2020-01-15 12:01:37.031518'),
(19,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d timeout-1 -- ./did timeout-1 ; rowq job wait-for-event never --timeout 1d; echo $?; rowq step --backoff 1d..1d timeout-2 -- ./did timeout-2 ','2020-01-15 12:01:37.692955'),
(20,'shell',NULL,NULL,0,'2020-01-16 10:27:53.183377',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"step-retry-2\\\" failed: exit status 1\", \"time\": \"2020-01-15 12:01:38.653895Z\", \"worker\": \"host:30674\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d step-retry-1 -- ./did step-retry-1 ; rowq step --backoff 1d..1d step-retry-2 -- ./did step-retry-2 old','2020-01-15 12:01:38.195104'),
(21,'shell',NULL,NULL,0,'2020-01-16 05:32:30.580875',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"all/member-2 old\\\" failed: exit status 1\", \"time\": \"2020-01-15 12:01:39.232845Z\", \"worker\": \"host:30724\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','printf \'member-1\\nmember-2 old\\n\' | rowq step --each --backoff 1d..1d all -- sh -c \'./did $0\' ','2020-01-15 12:01:38.727407'),
(22,'shell',NULL,NULL,0,'2020-01-15 12:01:39.425436',2,NULL,NULL,NULL,'2020-01-15 12:01:39.799378',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"group\":\"closed\"}}','echo early','2020-01-15 12:01:39.425436'),
(23,'shell',NULL,NULL,0,'2020-01-16 12:01:39.903367',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"group\":\"closed\"}}','echo late','2020-01-15 12:01:39.907678'),
(24,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','rowq job parents --raw','2020-01-15 12:01:40.136763'),
(25,'paused',NULL,NULL,0,'2020-01-15 12:01:41.299857',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo resumed','2020-01-15 12:01:41.299857'),
(26,'python','tasks.order',NULL,0,'2020-01-15 12:01:42.487633',2,NULL,NULL,NULL,'2020-01-15 12:01:51.600159',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"python-done\",\"amount\":\"12.50\",\"at\":\"2019-05-04T03:02:01Z\",\"naps\":false}','2020-01-15 12:01:42.487633'),
(27,'python','tasks.order',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"python-sleep\",\"amount\":\"12.50\",\"at\":\"2019-05-04T03:02:01Z\",\"naps\":true}','2020-01-15 12:01:42.489615'),
(28,'python','tasks.echo',NULL,0,'2020-01-16 12:01:42.490605',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"tenant\":\"zoë\",\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"a\\\\b \'c\' 🙂\"}','2020-01-15 12:01:42.490699'),
(29,'python','tasks.echo',NULL,0,'2118-08-09 12:01:42.499353',1,NULL,0x70,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"unique\"}','2020-01-15 12:01:42.499421'),
(30,'python','tasks.approve',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{}','2020-01-15 12:01:42.505312'),
(31,'python','tasks.ship',NULL,0,'2020-01-16 08:21:27.977328',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"ship\\\" failed with OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 27, in did\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: python-ship has failed\\n\", \"time\": \"2020-01-15 12:01:52.227690Z\", \"worker\": \"host:30892\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{}','2020-01-15 12:01:42.506193'),
(32,'python','tasks.saga',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{}','2020-01-15 12:01:42.506960'),
(33,'python','tasks.parent',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{}','2020-01-15 12:01:42.507822'),
(34,'python','tasks.fragile',NULL,0,'2020-01-15 12:01:42.508573',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:52.176976','[{\"attempt\": 1, \"message\": \"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\", \"time\": \"2020-01-15 12:01:52.176102Z\", \"worker\": \"host:30892\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"old\"}','2020-01-15 12:01:42.508573'),
(35,'python','tasks.fragile',NULL,0,'2020-01-16 12:01:42.509258',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"new\"}','2020-01-15 12:01:42.509340'),
(36,'django','shop.tasks.welcome',NULL,0,'2020-01-15 12:01:42.532840',2,NULL,NULL,NULL,'2020-01-15 12:01:59.160005',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"ada\"],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:01:42.512437+00:00\"}','2020-01-15 12:01:42.532840'),
(37,'django','shop.tasks.refuse',NULL,0,'2020-01-15 12:01:42.535655',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:58.669614','[{\"attempt\": 1, \"message\": \"the task raised ValueError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/shop/tasks.py\\\", line 19, in refuse\\n    raise ValueError(f\\\"not {name}\\\")\\nValueError: not eve\\n\", \"time\": \"2020-01-15 12:01:58.669060Z\", \"worker\": \"host:30893\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"eve\"],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:01:42.534727+00:00\"}','2020-01-15 12:01:42.535655'),
(38,'django','shop.tasks.welcome',NULL,0,'2020-01-16 12:01:41.991139',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"bob\"],\"kwargs\":{},\"priority\":0,\"run_after\":\"2020-01-16T12:01:41.991139+00:00\",\"enqueued_at\":\"2020-01-15T12:01:42.537033+00:00\"}','2020-01-15 12:01:42.539711'),
(39,'django','shop.tasks.clean',NULL,0,'2020-01-16 12:01:41.991139',1,NULL,0x73686F702E7461736B732E636C65616E3A612E6F7267,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"a.org\"],\"kwargs\":{},\"priority\":0,\"run_after\":\"2020-01-16T12:01:41.991139+00:00\",\"enqueued_at\":\"2020-01-15T12:01:42.541222+00:00\"}','2020-01-15 12:01:42.551643'),
(40,'django','shop.tasks.remind',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:01:42.553199+00:00\"}','2020-01-15 12:01:42.555831'),
(41,'python','rowq.on_death:tasks.fragile',NULL,0,'2020-01-15 12:01:52.223886',2,NULL,NULL,NULL,'2020-01-15 12:01:52.324571',NULL,NULL,'{\"rowq_death\":{\"id\":34,\"kind\":\"tasks.fragile\",\"queue\":\"python\",\"state\":\"dead\",\"attempt\":1,\"error\":\"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\"}}','{\"name\":\"old\"}','2020-01-15 12:01:52.223886'),
(42,'python','tasks.echo',NULL,0,'2020-01-15 12:01:52.352698',2,NULL,NULL,NULL,'2020-01-15 12:01:52.379757',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"early\"}','2020-01-15 12:01:52.352698'),
(43,'python','tasks.echo',NULL,0,'2020-01-16 12:01:52.346333',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"late\"}','2020-01-15 12:01:52.353260');
CREATE TABLE `rowq_limit_usage` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `key_hash` bigint(20) NOT NULL,
  `version` bigint(20) NOT NULL,
  `refilled_us` bigint(20) NOT NULL,
  `shares` text NOT NULL,
  `expires_us` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`queue`,`key_hash`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_limits` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `per_partition_key` int(11) NOT NULL,
  `concurrency` bigint(20) DEFAULT NULL,
  `rate_jobs` bigint(20) DEFAULT NULL,
  `rate_period_ms` bigint(20) DEFAULT NULL,
  `burst` bigint(20) DEFAULT NULL,
  `declaration` text DEFAULT NULL,
  `changed_ms` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`queue`,`per_partition_key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_limits` VALUES
('rowq_jobs','python',0,50,NULL,NULL,NULL,'2be6cc2297f03bd',1579089708735),
('rowq_jobs','shell',0,40,500,1000,600,NULL,1579089701576),
('rowq_jobs','tenants',1,2,NULL,NULL,NULL,NULL,1579089701642);
CREATE TABLE `rowq_maintenance_leases` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `profile` text NOT NULL,
  `renewed_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_migrations` (
  `schema_version` int(11) NOT NULL,
  `applied_at` datetime NOT NULL DEFAULT utc_timestamp(),
  `compatible_since` int(11) NOT NULL DEFAULT 1,
  PRIMARY KEY (`schema_version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_migrations` VALUES
(1,'2020-01-15 12:01:27',1);
CREATE TABLE `rowq_pauses` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `changed_ms` bigint(20) NOT NULL,
  `is_paused` int(11) NOT NULL DEFAULT 1,
  PRIMARY KEY (`table_name`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_pauses` VALUES
('rowq_jobs','paused',1579089701127,1),
('rowq_jobs','resumed',1579089701490,0);
CREATE TABLE `rowq_promises` (
  `table_name` varchar(64) NOT NULL,
  `owner` varbinary(300) NOT NULL,
  `name` varbinary(300) NOT NULL,
  `state` int(11) NOT NULL,
  `value` mediumblob DEFAULT NULL,
  `changed_us` bigint(20) NOT NULL,
  `keep_ms` bigint(20) NOT NULL,
  `check_us` bigint(20) NOT NULL,
  `ordinal` bigint(20) NOT NULL,
  `job_group` varbinary(300) DEFAULT NULL,
  `queue` text DEFAULT NULL,
  `kind` text DEFAULT NULL,
  `dead_letter` text DEFAULT NULL,
  `incarnation` text DEFAULT NULL,
  `value_error` text DEFAULT NULL,
  `has_fixed_end` int(11) DEFAULT NULL,
  `call_type` text DEFAULT NULL,
  `call_name` text DEFAULT NULL,
  `call_key` text DEFAULT NULL,
  `call_use` bigint(20) DEFAULT NULL,
  `failed_attempts` bigint(20) DEFAULT NULL,
  `until_us` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`owner`,`name`,`table_name`),
  KEY `rowq_promises_job_group` (`job_group`,`state`,`ordinal`),
  KEY `rowq_promises_check_us` (`table_name`,`check_us`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_promises` VALUES
('rowq_jobs',0x6576656E743A6F70656E6564,'',1,0x73656E74206265666F7265,1579089695268341,604800000,1579694495268341,1579089695268343538,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x67726F75703A636C6F736564,'',1,NULL,1579089700044000,86400000,1579176100044001,1579089699425872109,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x67726F75703A6F70656E,'',0,NULL,1579089700241302,86400000,1579176100241304,1579089700241305652,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A31,'',1,0x6F6C6420646F6E650A,1579089691306619,3110400000000,4689489691306619,1579089691040246548,NULL,'shell',NULL,NULL,'68215c1e70addd45',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3130,'',3,0x65786974207374617475732031,1579089694136699,3110400000000,4689489694136699,1579089693828097659,NULL,'shell',NULL,'handled','78ddf1600e1f2ccc',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3131,'',0,NULL,1579089694244576,3110400000000,1579176094244576,1579089694244592642,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3132,'',0,NULL,1579089694617087,3110400000000,1579176094617087,1579089694617104819,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3133,'',1,0x77696E646F770A,1579089695120287,3110400000000,4689489695120287,1579089694769714287,NULL,'shell',NULL,NULL,'144fa279dc242100',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3134,'',0,NULL,1579089695381576,3110400000000,1579176095381576,1579089695381602364,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3135,'',0,NULL,1579089695495165,3110400000000,1579176095495165,1579089695495187848,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3136,'',0,NULL,1579089696116179,3110400000000,1579176096116179,1579089696116206154,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3137,'',0,NULL,1579089696680230,3110400000000,1579176096680230,1579089696680260521,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3138,'',0,NULL,1579089697031950,3110400000000,1579176097031950,1579089697031987373,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3139,'',0,NULL,1579089697695028,3110400000000,1579176097695028,1579089697695062263,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('letters',0x6A6F623A32,'',1,'',1579089701020504,3600000,1579093301020504,1579089700684840580,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A32,'',3,0x65786974207374617475732031,1579089691882914,3110400000000,4689489691882914,1579089691428018412,NULL,'shell',NULL,NULL,'3b3373b74e208c6c',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3230,'',0,NULL,1579089698195612,3110400000000,1579176098195612,1579089698195628905,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3231,'',0,NULL,1579089698727954,3110400000000,1579176098727954,1579089698727970295,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3232,'',1,0x6561726C790A,1579089699799189,3110400000000,4689489699799189,1579089699433231539,0x636C6F736564,'shell',NULL,NULL,'d76aeacf08013fb',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3233,'',0,NULL,1579089699908831,3110400000000,1579176099908831,1579089699908845065,0x636C6F736564,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3234,'',0,NULL,1579089700140655,3110400000000,1579176100140655,1579089700140669239,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3235,'',0,NULL,1579089701300321,3110400000000,1579176101300321,1579089701300341437,NULL,'paused',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3236,'',1,0x7B226E6F7465223A226F6C6420707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089711599957,3110400000000,4689489711599957,1579089702488035213,NULL,'python','tasks.order',NULL,'4704403028af4fa4',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3237,'',0,NULL,1579089702489798,3110400000000,1579176102489798,1579089702489810179,NULL,'python','tasks.order',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3238,'',0,NULL,1579089702490836,3110400000000,1579176102490836,1579089702490845417,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3239,'',0,NULL,1579089702504267,3110400000000,1579176102504267,1579089702504288275,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A33,'',3,0x69747320706172656E74206A6F6220322069732064656164,1579089691920407,3110400000000,4689489691920407,1579089691523523714,NULL,'shell',NULL,NULL,'2351e177fd4d7b3',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3330,'',0,NULL,1579089702505483,3110400000000,1579176102505483,1579089702505494271,NULL,'python','tasks.approve',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3331,'',0,NULL,1579089702506313,3110400000000,1579176102506313,1579089702506322200,NULL,'python','tasks.ship',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3332,'',0,NULL,1579089702507069,3110400000000,1579176102507069,1579089702507078702,NULL,'python','tasks.saga',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3333,'',0,NULL,1579089702507924,3110400000000,1579176102507924,1579089702507934557,NULL,'python','tasks.parent',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3334,'',3,0x746865207461736B20726169736564204F534572726F723A2054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652039302C20696E2066726167696C650A202020207261697365204F534572726F722866227B6E616D657D20686173206661696C656422290A4F534572726F723A206F6C6420686173206661696C65640A,1579089712176819,3110400000000,4689489712176819,1579089702508716526,NULL,'python','tasks.fragile',NULL,'5444a1d312d28365',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3335,'',0,NULL,1579089702511707,3110400000000,1579176102511707,1579089702511720901,NULL,'python','tasks.fragile',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3336,'',1,0x7B2261726773223A5B22616461225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30313A34322E3531323433372B30303A3030222C22737461727465645F6174223A22323032302D30312D31355431323A30313A35392E3132353636372B30303A3030222C226B696E64223A2273686F702E7461736B732E77656C636F6D65222C227175657565223A22646A616E676F222C22617474656D707473223A312C226C6173745F617474656D707465645F6174223A22323032302D30312D31355431323A30313A35392E3132353636372B30303A3030222C22776F726B6572223A22686F73743A3331303834222C2276616C7565223A2257656C636F6D652C20616461222C2266696E69736865645F6174223A22323032302D30312D31355431323A30313A35392E3132363132382B30303A3030227D,1579089719159828,3110400000000,4689489719159828,1579089702533268219,NULL,'django','shop.tasks.welcome',NULL,'406bd5fe405896e9',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3337,'',3,0x746865207461736B207261697365642056616C75654572726F723A2054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F73686F702F7461736B732E7079222C206C696E652031392C20696E207265667573650A2020202072616973652056616C75654572726F722866226E6F74207B6E616D657D22290A56616C75654572726F723A206E6F74206576650A,1579089718669424,3110400000000,4689489718669424,1579089702535949101,NULL,'django','shop.tasks.refuse',NULL,'29c96047331c4ac4',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3338,'',0,NULL,1579089702540074,3110400000000,1579176102540074,1579089702540089668,NULL,'django','shop.tasks.welcome',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3339,'',0,NULL,1579089702551984,3110400000000,1579176102551984,1579089702551996108,NULL,'django','shop.tasks.clean',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A34,'',6,0x65787069726564206265666F72652069742073746172746564,1579089692286964,3110400000000,4689489692286964,1579089692029273801,NULL,'shell',NULL,NULL,'159f609f19739648',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3430,'',0,NULL,1579089702556156,3110400000000,1579176102556156,1579089702556169914,NULL,'django','shop.tasks.remind',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3432,'',1,0x5B226561726C79222C6E756C6C5D,1579089712379652,3110400000000,4689489712379652,1579089712353430478,NULL,'python','tasks.echo',NULL,'986cb421824512a',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3433,'',0,NULL,1579089712353447,3110400000000,1579176112353447,1579089712353451959,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A35,'',4,0x63616E63656C6C656420627920616E206F70657261746F72,1579089692681568,3110400000000,4689489692681568,1579089692606664332,NULL,'shell',NULL,NULL,'3755ec5da2cf4950',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A36,'',0,NULL,1579089692820309,3110400000000,1579176092820309,1579089692820324944,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A37,'',0,NULL,1579089693008931,3110400000000,1579176093008931,1579089693008947302,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A38,'',0,NULL,1579089693112230,3110400000000,1579176093112230,1579089693112245796,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A39,'',3,0x65786974207374617475732031,1579089693708716,3110400000000,4689489693708716,1579089693459862081,NULL,'shell',NULL,'failed','1292ba7978e1678',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x7369676E616C3A6561726C790A36,0x336663376133643166643333623138393A6D303A30313666613931342D383866342D373236302D623938662D623133383565306238616332,1,0x756E72656164,1579089692916152,0,1579694492916153,1579089692916104399,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x73746570733A31,0x363832313563316537306164646434353A6A303A,1,0x6F6C6420646F6E650A,1579089691301323,0,1579093291301323,1579089691301263162,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','done',NULL,1,NULL,NULL),
('letters',0x73746570733A31,0x3A6A303A,1,0x6F6C64206C65747465720A,1579089700986398,0,1579093300986398,1579089700986321973,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','letter',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A31,0x656E64,1,NULL,1579089691306706,0,1579093291306706,1579089691306700147,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3130,0x373864646631363030653166326363633A6A303A,1,0x6F6C642068616E646C65640A,1579089694130983,0,1579093294130983,1579089694130926378,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','handled',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3131,0x343261663762386563316263316538313A6A303A,1,0x6F6C642072756E6E696E670A,1579089694443291,0,1579093294443291,1579089694443214821,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','running',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3135,0x313535643333313262343563303166313A6A303A,1,0x6F6C6420736C6565702D310A,1579089695875087,0,1579093295875087,1579089695875016532,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','sleep-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3135,0x313535643333313262343563303166313A6A313A,1,NULL,1579089695930816,0,1579093295930816,1579089695930761132,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176095930714),
('rowq_jobs',0x73746570733A3136,0x336663643239383362663831643131303A6A303A,1,0x6F6C64206C6F6E672D736C6565702D310A,1579089696496446,0,1579093296496446,1579089696496362315,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','long-sleep-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3136,0x336663643239383362663831643131303A6A313A,1,NULL,1579089696554552,0,1579093296554552,1579089696554498713,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,4689489696554452),
('rowq_jobs',0x73746570733A3137,0x313763613564646630613862303363383A6A303A,1,0x6F6C64207369676E616C2D310A,1579089696895027,0,1579093296895027,1579089696894974736,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','signal-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3137,0x313763613564646630613862303363383A6A313A,0,NULL,1579089696925890,0,1579093296925890,1579089696925852476,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3138,0x3166636331323031663235636333633A6A303A,1,0x6F6C64206576656E742D310A,1579089697492069,0,1579093297492069,1579089697491985735,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','event-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3138,0x3166636331323031663235636333633A6A313A,0,NULL,1579089697531290,0,1579093297531290,1579089697531243192,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','paid',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3139,0x353664616636633038336531303135373A6A303A,1,0x6F6C642074696D656F75742D310A,1579089698024274,0,1579093298024274,1579089698024208306,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','timeout-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3139,0x353664616636633038336531303135373A6A313A,0,NULL,1579089698073717,0,1579093298073717,1579089698073676562,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','never',NULL,1,NULL,1579176098063515),
('rowq_jobs',0x73746570733A32,0x336233333733623734653230386336633A6A303A,1,0x6F6C6420646561640A,1579089691877242,0,1579093291877242,1579089691877179747,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','dead',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3230,0x353164643466613333353134396665613A6A303A,1,0x6F6C6420737465702D72657472792D310A,1579089698616118,0,1579093298616118,1579089698616056519,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3230,0x353164643466613333353134396665613A6A313A,0,0x65786974207374617475732031006572726F72007B226F7574707574223A226F6C6420737465702D72657472792D325C6E222C22737461747573223A317D00,1579089698648728,0,1579093298648728,1579089698648674024,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-2',NULL,1,1,1579170473179567),
('rowq_jobs',0x73746570733A3231,0x333464343833366637303336616362363A6A303A,1,0x6D656D6265722D31006D656D6265722D32206F6C6400,1579089699187124,0,1579093299187124,1579089699187080486,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3231,0x333464343833366637303336616362363A6A303A6D656D6265722D31,1,0x6F6C64206D656D6265722D310A,1579089699211830,0,1579093299211830,1579089699211786183,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3231,0x333464343833366637303336616362363A6A303A6D656D6265722D32206F6C64,0,0x65786974207374617475732031006572726F72007B226F7574707574223A226F6C64206D656D6265722D325C6E222C22737461747573223A317D00,1579089699207620,0,1579093299207620,1579089699207520367,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,1,1579152750561238),
('rowq_jobs',0x73746570733A3236,0x343730343430333032386166346661343A6A303A,1,0x7B226E6F7465223A226F6C6420707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089711565427,0,1579093311565427,1579089711565356412,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3236,0x656E64,1,NULL,1579089711600056,0,1579093311600056,1579089711600049956,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3237,0x366534646139383764323665393839303A6A303A,1,0x7B226E6F7465223A226F6C6420707974686F6E2D736C656570222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089711764569,0,1579093311764569,1579089711764507144,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3237,0x366534646139383764323665393839303A6A313A,1,NULL,1579089711811726,0,1579093311811726,1579089711811671349,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176111811614),
('rowq_jobs',0x73746570733A3330,0x376165306565643739316361633235613A6A303A,1,0x226F6C6420707974686F6E2D61736B22,1579089711969453,0,1579093311969453,1579089711969388985,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ask',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3330,0x376165306565643739316361633235613A6A313A,0,NULL,1579089711993269,0,1579093311993269,1579089711993227806,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3331,0x353664666131396538303362653738313A6A303A,1,0x226F6C6420707974686F6E2D7061636B22,1579089712139985,0,1579093312139985,1579089712139913067,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pack',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3331,0x353664666131396538303362653738313A6A313A,0,0x707974686F6E2D7368697020686173206661696C6564004F534572726F72006E756C6C0054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652032372C20696E206469640A202020207261697365204F534572726F722866227B6E616D657D20686173206661696C656422290A4F534572726F723A20707974686F6E2D7368697020686173206661696C65640A,1579089712195794,0,1579093312195794,1579089712195734605,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ship',NULL,1,1,1579162887961509),
('rowq_jobs',0x73746570733A3332,0x353663323332323264666664666233323A6A303A,3,0x6F6C6420707974686F6E2D636861726765006465636C696E6564007B22636F6465223A35317D0054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652033362C20696E206465636C696E650A20202020726169736520726F77712E537465704661696C656428226465636C696E6564222C20646964286E616D65292C207B22636F6465223A2035317D290A726F77712E537465704661696C65643A206465636C696E65643A206F6C6420707974686F6E2D6368617267650A,1579089712140865,0,1579093312140865,1579089712140832086,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','charge',NULL,1,1,NULL),
('rowq_jobs',0x73746570733A3332,0x353663323332323264666664666233323A6A313A,1,NULL,1579089712180514,0,1579093312180514,1579089712180468793,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176112180426),
('rowq_jobs',0x73746570733A3333,0x3438396464643337313135393432663A6A303A,1,0x5B34322C34335D,1579089712360946,0,1579093312360946,1579089712360932446,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','push',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3333,0x3438396464643337313135393432663A6A313A,0,NULL,1579089712387873,0,1579093312387873,1579089712387831974,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'a','42,43',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3430,0x31346563643236666336666665613A6A303A,1,0x226F6C6420646A616E676F2D666972737422,1579089719257556,0,1579093319257556,1579089719257513186,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','first',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3430,0x31346563643236666336666665613A6A313A,1,NULL,1579089719279695,0,1579093319279695,1579089719279647215,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176119279601),
('rowq_jobs',0x73746570733A39,0x3132393262613739373865313637383A6A303A,1,0x6F6C64206D6F7665640A,1579089693703936,0,1579093293703936,1579089693703874319,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','moved',NULL,1,NULL,NULL);
CREATE TABLE `rowq_schedules` (
  `table_name` varchar(64) NOT NULL,
  `name` varchar(200) NOT NULL,
  `revision` bigint(20) NOT NULL,
  `next_ms` bigint(20) DEFAULT NULL,
  `definition` text NOT NULL,
  `payload` mediumblob NOT NULL,
  `last_ms` bigint(20) DEFAULT NULL,
  `last_job` text DEFAULT NULL,
  `skipped_ms` bigint(20) DEFAULT NULL,
  `error` text DEFAULT NULL,
  `progress` text DEFAULT NULL,
  `declaration` text DEFAULT NULL,
  `is_retired` int(11) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`name`),
  KEY `rowq_schedules_next` (`table_name`,`next_ms`,`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_schedules` VALUES
('rowq_jobs','django-yearly',1579089717208000,1609480800000,'{\"cron\":\"@yearly\",\"kind\":\"shop.tasks.report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"priority\":0,\"queue\":\"django\",\"time_zone\":\"America/Chicago\"}',0x7B2261726773223A5B22646A616E676F2D796561726C79225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C7D,NULL,NULL,NULL,NULL,NULL,'1749220d0876ab0b',0),
('rowq_jobs','paused',1579089701924001,NULL,'{\"every_ms\":3600000,\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"shell\",\"time_zone\":\"UTC\"}',0x2E2F646964202224524F57515F5343484544554C452D24524F57515F4B494E4422,NULL,NULL,NULL,NULL,'0 0 0 0 1579093200000 1579093200000 1579093200000',NULL,0),
('rowq_jobs','python-yearly',1579089708764000,1609459200000,'{\"cron\":\"@yearly\",\"kind\":\"tasks.report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"python\",\"time_zone\":\"UTC\"}',0x7B227469746C65223A22707974686F6E2D796561726C79227D,NULL,NULL,NULL,NULL,NULL,'5f59ae923355cd6e',0),
('rowq_jobs','yearly',1579089701857000,1583049600000,'{\"cron\":\"0 9 1 3 *\",\"headers\":{\"a\":\"b\"},\"kind\":\"report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"shell\",\"time_zone\":\"Europe/Berlin\"}',0x2E2F646964202224524F57515F5343484544554C452D24524F57515F4B494E4422,NULL,NULL,NULL,NULL,NULL,NULL,0);
CREATE TABLE `rowq_sweeps` (
  `table_name` varchar(64) NOT NULL,
  `swept_us` bigint(20) NOT NULL,
  `next_version` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_sweeps` VALUES
('rowq_jobs',1579089720156354,9223372036854775807);
CREATE TABLE `rowq_tables` (
  `table_name` varchar(64) NOT NULL,
  `claim` text NOT NULL,
  `lock_key` text DEFAULT NULL,
  `job_order` text DEFAULT NULL,
  PRIMARY KEY (`table_name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_tables` VALUES
('rowq_jobs','lease',NULL,NULL);
CREATE TABLE `rowq_unique_windows` (
  `table_name` varchar(64) NOT NULL,
  `queue` varbinary(255) NOT NULL,
  `unique_key` varbinary(255) NOT NULL,
  `job_id` varbinary(767) DEFAULT NULL,
  `end_us` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`unique_key`,`queue`,`table_name`),
  KEY `rowq_unique_windows_end_us` (`end_us`),
  KEY `rowq_unique_windows_job_id` (`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_unique_windows` VALUES
('rowq_jobs',0x7368656C6C,0x77,0x3133,1605009694769602);
CREATE TABLE `rowq_waits` (
  `table_name` varchar(64) NOT NULL,
  `job_id` varbinary(300) NOT NULL,
  `owner` varbinary(300) NOT NULL,
  `relation` int(11) NOT NULL,
  `version` bigint(20) NOT NULL,
  `ordinal` bigint(20) NOT NULL,
  `until_us` bigint(20) DEFAULT NULL,
  `due_us` bigint(20) NOT NULL,
  `check_us` bigint(20) NOT NULL,
  `job_incarnation` text DEFAULT NULL,
  `awaited_incarnation` text DEFAULT NULL,
  PRIMARY KEY (`job_id`,`owner`,`relation`,`table_name`),
  KEY `rowq_waits_owner` (`owner`),
  KEY `rowq_waits_version` (`table_name`,`version`),
  KEY `rowq_waits_check_us` (`table_name`,`check_us`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_waits` VALUES
('rowq_jobs',0x3135,0x736C6565703A6E6170,0,1579089695943472591,0,1579176095930714,0,1579176095930714,'155d3312b45c01f1',NULL),
('rowq_jobs',0x3136,0x736C6565703A6E6170,0,1579089696572959106,0,4689489696554452,0,4689489696554452,'3fcd2983bf81d110',NULL),
('rowq_jobs',0x3137,0x7369676E616C3A676F0A3137,0,1579089696933154774,0,NULL,0,253402300799000000,'17ca5ddf0a8b03c8',NULL),
('rowq_jobs',0x3138,0x6576656E743A70616964,0,1579089697542398981,0,NULL,0,253402300799000000,'1fcc1201f25cc3c',NULL),
('rowq_jobs',0x3139,0x6576656E743A6E65766572,0,1579089698090796532,0,1579176098063515,0,1579176098063515,'56daf6c083e10157',NULL),
('rowq_jobs',0x3234,0x67726F75703A636C6F736564,1,1579089700140690269,1,NULL,1579089700136272,253402300799000000,NULL,NULL),
('rowq_jobs',0x3237,0x736C6565703A6E6170,0,1579089711876423723,0,1579176111811614,0,1579176111811614,'6e4da987d26e9890',NULL),
('rowq_jobs',0x33,0x6A6F623A32,1,1579089691523545888,1,NULL,1579089691514517,253402300799000000,NULL,'3b3373b74e208c6c'),
('rowq_jobs',0x3330,0x7369676E616C3A676F0A3330,0,1579089712029377925,0,NULL,0,253402300799000000,'7ae0eed791cac25a',NULL),
('rowq_jobs',0x3332,0x736C6565703A6E6170,0,1579089712304807859,0,1579176112180426,0,1579176112180426,'56c23222dffdfb32',NULL),
('rowq_jobs',0x3333,0x6A6F623A3432,0,1579089712393012884,1579089712353430478,NULL,0,253402300799000000,'489ddd37115942f','986cb421824512a'),
('rowq_jobs',0x3333,0x6A6F623A3433,0,1579089712393012884,1579089712353451959,NULL,0,253402300799000000,'489ddd37115942f','d90b12357c98770'),
('rowq_jobs',0x3430,0x736C6565703A6E6170,0,1579089719321342613,0,1579176119279601,0,1579176119279601,'14ecd26fc6ffea',NULL),
('rowq_jobs',0x37,0x6A6F623A36,1,1579089693008975814,1,NULL,1579089692999064,253402300799000000,NULL,'3fc7a3d1fd33b189');
CREATE TABLE `rowq_wakeups` (
  `table_name` varchar(64) NOT NULL,
  `due_us` bigint(20) NOT NULL,
  `id` varchar(64) NOT NULL,
  `subjects` blob NOT NULL,
  PRIMARY KEY (`table_name`,`due_us`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_workers` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `name` text NOT NULL,
  `version` text NOT NULL,
  `status` longtext NOT NULL,
  `heartbeat_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_workers` VALUES
('rowq_jobs','016fa914-8e96-7b48-92f3-15b8948596a9','host:30410','1.0.0-rc.1','{\"age_ms\":5,\"stopping\":false,\"subscriptions\":[{\"queue\":\"shell\",\"workers\":1}]}',1579089694367);
